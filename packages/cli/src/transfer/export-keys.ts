/**
 * The command `export`: prints one JSON object per key, in key order.
 *
 * Invariant: the output of an export that fails or is cancelled ends with an error object, which `import` refuses.
 */
import type { ScanResult } from '@kvorum/client';
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN, KvorumError } from '@kvorum/common';
import { counted } from '../cluster/change-text.ts';
import type { CommandContext } from '../command.ts';
import { isWritten, layoutOf } from '../command.ts';
import { patternHint } from '../hints.ts';
import type { Report } from '../report.ts';
import { bytesToJson } from '../show-bytes.ts';
import { isTerminal } from '../style.ts';
import { toJsonLine } from '../terminal-text.ts';

const BATCH_KEYS_MAX = 500;
const BATCH_BYTES_MAX = 1024 * 1024;
/** A key that changes more often than this gets the TTL of a later value. */
const REREADS_MAX = 3;

export async function exportKeys(prefix: Uint8Array | undefined, context: CommandContext): Promise<Report> {
  const { client, output, signal, timeoutMs, isJson } = context;
  let [exported, leased] = [0, 0];
  let hasTtls = true;

  /** A scan has no TTLs, so each is read separately, and belongs to the value if the versions agree. */
  async function lineOf(scanned: ScanResult): Promise<string> {
    const { key } = scanned;
    let found: Pick<ScanResult, 'value' | 'version'> | undefined = scanned;
    let ttlMs: number | undefined;
    try {
      for (let rereads = 0; hasTtls; rereads += 1) {
        const life = await client.ttl(key, { timeoutMs });
        if (life?.lease !== undefined) leased += 1;
        if (life === undefined || life.lease !== undefined || life.expiresInMs === 0) return '';
        ttlMs = life.expiresInMs && Math.min(Math.max(life.expiresInMs, KEY_TTL_MS_MIN), KEY_TTL_MS_MAX);
        if (life.version === found.version || rereads === REREADS_MAX) break;
        found = await client.get(key, { timeoutMs });
        if (found === undefined) return '';
      }
    } catch (error) {
      // Cluster version 1 and the register protocols have no TTLs.
      if (!(error instanceof KvorumError) || !['unsupported', 'unsupported-version'].includes(error.code)) throw error;
      hasTtls = false;
    }
    exported += 1;
    return `${toJsonLine({ ...bytesToJson('key', key), ...bytesToJson('value', (found ?? scanned).value), ttlMs })}\n`;
  }

  try {
    await layoutOf(context);
    for await (const batch of inBatches(client.scan({ prefix, signal, timeoutMs }))) {
      output.writeData((await Promise.all(batch.map(lineOf))).join(''));
      if (!(await isWritten(context))) throw new KvorumError('cancelled', 'the export was cancelled');
    }
  } catch (error) {
    // With --json the session prints the error object.
    if (error instanceof KvorumError && !isJson && !isTerminal(output.data))
      output.printJson({ error: { code: error.code, message: error.detail, outcome: error.outcome } });
    throw error;
  }
  if (leased > 0) output.notice(`left out ${counted(leased, 'key')} with a lease`);
  const hint = exported === 0 ? patternHint('export', prefix) : undefined;
  return { notices: isJson ? [] : [hint ?? `OK ${counted(exported, 'key')} exported`] };
}

async function* inBatches(entries: AsyncIterable<ScanResult>): AsyncGenerator<ScanResult[], void, undefined> {
  let batch: ScanResult[] = [];
  let bytes = 0;
  for await (const entry of entries) {
    bytes += entry.value.length;
    if (batch.push(entry) < BATCH_KEYS_MAX && bytes < BATCH_BYTES_MAX) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  yield batch;
}
