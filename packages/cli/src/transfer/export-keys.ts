/**
 * The command `export`: prints one JSON object per key, in key order. The hidden keys of a value follow it.
 *
 * Invariant: `import` refuses the output of an export that did not finish. If the export fails or is cancelled, its
 * output ends with an error object. If it is killed, its output ends inside a record.
 */
import type { RangeOptions, ScanResult } from '@kvorum/client';
import type { WholeResult } from '@kvorum/client/internal';
import { asStored, hasNoInstant, scanWholeOf } from '@kvorum/client/internal';
import { KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import { inTermsOfFlags, isOfKind, linkOf, pluralize } from '@kvorum/common/internal';
import type { CommandContext } from '../command.ts';
import { isWritten, layoutOf } from '../command.ts';
import type { ExportCommand } from './options.ts';
import { patternHint } from '../text/hints.ts';
import type { Report } from '../output/report.ts';
import { bytesToJson } from '../text/show-bytes.ts';
import { isTerminal } from '../text/style.ts';
import { toJsonLine } from '../text/terminal-text.ts';
import { isEncodedText } from './base64-evidence.ts';
import { withinTtlLimits } from './entry-expiry.ts';
import { relativeTo } from './redis/key-prefix.ts';

const RECORD_END = '}\n';
const BATCH_KEYS_MAX = 500;
const BATCH_BYTES_MAX = 1024 * 1024;
/** A key that changes more often than this gets the TTL of a later value. */
const REREADS_MAX = 3;

interface Exported {
  readonly value: Uint8Array;
  readonly lifetime?: { readonly expiresInMs?: number | undefined; readonly lease?: unknown };
}

export async function exportKeys(command: ExportCommand, context: CommandContext): Promise<Report> {
  const { output, isJson } = context;
  let snapshot = false;
  try {
    const { groups } = await layoutOf(context);
    snapshot = command.snapshot ?? groups.every(({ protocol }) => protocol === METADATA_PROTOCOL);
    return await printKeys(command.prefix, snapshot, context);
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    const error = snapshot ? withRemedy(cause) : cause;
    // With --json the session prints the error object.
    if (!isJson && !isTerminal(output.data)) {
      const { code, reason, detail, outcome } = error;
      output.printJson({ error: { code, reason, message: inTermsOfFlags(detail), outcome } });
    }
    throw error;
  }
}

function withRemedy(error: KvorumError): KvorumError {
  if (!hasNoInstant(error) && error.code !== 'snapshot-expired') return error;
  const { code, detail, outcome } = error;
  const remedy = '--no-snapshot exports without a snapshot, and may show half a transaction';
  return new KvorumError(code, `${detail}; ${remedy}`, { cause: error, outcome });
}

async function printKeys(prefix: Uint8Array | undefined, snapshot: boolean, context: CommandContext): Promise<Report> {
  const { client, namespace, output, signal, timeoutMs, isJson } = context;
  let [exported, leased] = [0, 0];
  let hasTtls = true;
  /** The time at which the snapshot's first key arrived. All TTLs of a snapshot count from its instant. */
  let snapshotMs: number | undefined;

  /**
   * Adds a key's TTL or lease. Only a snapshot has lifetimes. Otherwise each is read separately, and belongs to the
   * value if the versions agree. A link and its attachments are never replaced by later values, because they must stay
   * those of one instant.
   */
  async function withLifetime(scanned: ScanResult): Promise<Exported | undefined> {
    if (snapshot || !hasTtls) return scanned;
    const { key } = scanned;
    if (isOfKind(key, 'attachment') || isOfKind(key, 'owner')) return scanned;
    try {
      let found: Pick<ScanResult, 'value' | 'version'> | undefined = scanned;
      for (let rereads = 0; found !== undefined; rereads += 1) {
        const lifetime = await client.ttl(key, { timeoutMs });
        if (lifetime === undefined) break;
        const { value, version } = found;
        if (lifetime.version === version || rereads === REREADS_MAX) return { value, lifetime };
        found = await client.get(key, asStored({ timeoutMs }));
        if (found !== undefined && (linkOf(value) ?? linkOf(found.value)) !== undefined) return { value, lifetime };
      }
      return undefined;
    } catch (error) {
      // The register protocols have no TTLs.
      if (!(error instanceof KvorumError) || error.code !== 'unsupported') throw error;
      hasTtls = false;
      return scanned;
    }
  }

  async function lineOf(scanned: WholeResult): Promise<string> {
    const found = await withLifetime(scanned);
    const { lease, expiresInMs } = found?.lifetime ?? {};
    if (lease !== undefined) leased += 1;
    if (found === undefined || lease !== undefined || expiresInMs === 0) return '';
    const ttlMs = expiresInMs && withinTtlLimits(expiresInMs);
    const expiresAtMs = expiresInMs && (snapshotMs ?? Date.now()) + expiresInMs;
    exported += 1;
    const { key, value } = relativeTo(namespace, { key: scanned.key, value: found.value });
    const record = { ...bytesToJson('key', key), ...bytesToJson('value', value) };
    // Without this member, `import` could not tell the line from one that was cut out of the output of etcd or Consul.
    const isAmbiguous = [record['key'], record['value']].some((text = '') => isEncodedText(text));
    const command = isAmbiguous && !record['encoding'] && !record['keyEncoding'] ? 'export' : undefined;
    return `${toJsonLine({ ...record, ttlMs, expiresAtMs, command, found: scanned.isVoid ? false : undefined })}\n`;
  }

  async function* scan(): AsyncIterable<ScanResult> {
    for await (const entry of scanWholeOf(client, { ...rangeOf(namespace, prefix), snapshot, signal, timeoutMs })) {
      if (snapshot) snapshotMs ??= Date.now();
      yield entry;
    }
  }

  // The end of the latest record is withheld until more follows, so that a killed export cannot look complete.
  let withheld = '';
  try {
    for await (const batch of inBatches(scan())) {
      const lines = (await Promise.all(batch.map(lineOf))).join('');
      if (lines !== '') {
        output.writeData(withheld + lines.slice(0, -RECORD_END.length));
        withheld = RECORD_END;
      }
      if (!(await isWritten(context))) throw new KvorumError('cancelled', 'the export was cancelled');
    }
  } finally {
    output.writeData(withheld);
  }
  if (leased > 0) output.notice(`left out ${pluralize(leased, 'key')} with a lease`);
  const hint = exported === 0 ? patternHint('export', prefix) : undefined;
  return { notices: isJson ? [] : [hint ?? `OK ${pluralize(exported, 'key')} exported`] };
}

/** The key that equals the namespace is outside of it, because its relative key would be empty. */
function rangeOf(namespace: Uint8Array, prefix: Uint8Array | undefined): RangeOptions {
  if (namespace.length === 0) return { prefix };
  return { prefix: Buffer.concat([namespace, prefix ?? new Uint8Array()]), from: Uint8Array.of(...namespace, 0) };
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
