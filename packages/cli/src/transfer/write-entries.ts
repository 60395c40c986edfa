/**
 * Sends the entries of an import to the cluster, many at a time.
 *
 * Invariant: no request starts after one has failed or the import was cancelled.
 */
import type { Client } from '@kvorum/client';
import { KvorumError } from '@kvorum/common';
import { attachmentIdOf, linkOf } from '@kvorum/common/internal';
import type { ImportCommand } from './options.ts';
import type { Entry } from './entry.ts';
import { quote } from './entry.ts';
import { anchorOf } from './relink.ts';

/** In a dry run, what would happen. */
export class Tally {
  written = 0;
  /** Keys that existed with the value of the input. */
  unchanged = 0;
  /** The unchanged keys for which the input has a TTL. */
  unusedTtls = 0;
  /** Keys that existed with another value, and the first few of them. */
  kept = 0;
  readonly keptNames: string[] = [];
  /** The ids of the links that were not written, and the number of their attachments, which would only fill a quota. */
  readonly unlinked = new Set<string>();
  omitted = 0;
  /** In a dry run with --overwrite: the written keys that exist. */
  replaced = 0;

  get done(): number {
    return this.written + this.unchanged + this.kept + this.omitted;
  }

  count(outcome: 'written' | 'replaced' | 'unchanged' | 'kept', quoteKey: () => string, hasTtl: boolean): void {
    this[outcome] += 1;
    if (outcome === 'replaced') this.written += 1;
    if (outcome === 'unchanged' && hasTtl) this.unusedTtls += 1;
    if (outcome === 'kept' && this.kept <= NAMED_KEYS_MAX) this.keptNames.push(quoteKey());
  }
}

const NAMED_KEYS_MAX = 5;
const IN_FLIGHT_MAX = 4000;
const IN_FLIGHT_BYTES_MAX = 2 * 1024 * 1024;

export interface WriteContext {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly tally: Tally;
  readonly onProgress: () => void;
}

/** Rejects with a failure once the requests in flight have ended, and with the signal's reason at once. */
export async function writeEntries(
  client: Client,
  blocks: AsyncIterable<readonly Entry<Buffer>[]>,
  command: Pick<ImportCommand, 'overwrite' | 'dryRun'>,
  { timeoutMs, signal, tally, onProgress }: WriteContext,
): Promise<void> {
  const { overwrite, dryRun } = command;
  let [inFlight, inFlightBytes] = [0, 0];
  let failure: { readonly error: unknown } | undefined;
  let wake = (): void => undefined;
  const changed = (): Promise<void> => new Promise((resolve) => (wake = resolve));

  function count({ key, value, ttlMs }: Entry<Buffer>, existing: Uint8Array | undefined): void {
    const outcome =
      existing === undefined ? 'written' : overwrite ? 'replaced' : value.equals(existing) ? 'unchanged' : 'kept';
    tally.count(outcome, () => quote(key), ttlMs !== undefined);
    const id = outcome === 'kept' ? linkOf(value) : undefined;
    if (id !== undefined) tally.unlinked.add(id);
  }

  // The requests get no signal, because thousands of listeners on one signal cost more than the writes.
  async function send(entry: Entry<Buffer>): Promise<void> {
    const { key, value, ttlMs } = entry;
    inFlight += 1;
    inFlightBytes += key.length + value.length;
    const anchor = anchorOf(key);
    try {
      if (tally.unlinked.has(attachmentIdOf(key) ?? '')) tally.omitted += 1;
      else if (dryRun) count(entry, (await client.get(key, { timeoutMs }))?.value);
      else if (anchor !== undefined) {
        const write = client.atomic().check(anchor, { exists: true }).put(key, value);
        const result = await (overwrite ? write : write.check(key, { version: 0 })).commit({ timeoutMs });
        count(entry, result.applied ? undefined : result.failed.at(-1)?.value);
      } else if (overwrite) count(entry, void (await client.put(key, value, { timeoutMs, ttlMs })));
      else {
        const result = await client.cas(key, { expectedVersion: 0 }, value, { timeoutMs, ttlMs });
        count(entry, result.applied ? undefined : result.value);
      }
    } catch (error) {
      // One unknown outcome makes that of the import unknown.
      if (failure === undefined || (error instanceof KvorumError && error.outcome === 'unknown'))
        failure = { error: located(error, entry) };
    }
    inFlight -= 1;
    inFlightBytes -= key.length + value.length;
    onProgress();
    wake();
  }

  const onAbort = (): void => wake();
  const isStopped = (): boolean => failure !== undefined || signal.aborted;
  signal.addEventListener('abort', onAbort);
  try {
    for await (const entries of blocks) {
      for (const entry of entries) {
        while (!isStopped() && (inFlight >= IN_FLIGHT_MAX || inFlightBytes >= IN_FLIGHT_BYTES_MAX)) await changed();
        if (!isStopped()) void send(entry);
      }
      if (isStopped()) break;
    }
    while (inFlight > 0 && !signal.aborted) await changed();
    signal.throwIfAborted();
    if (failure !== undefined) throw failure.error;
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

/** Names the entry if the token may not access its key. */
function located(error: unknown, { line, key }: Entry): unknown {
  if (!(error instanceof KvorumError) || error.code !== 'forbidden') return error;
  const { code, detail, outcome } = error;
  return new KvorumError(code, `line ${line}, key ${quote(key)}: ${detail}`, { cause: error, outcome });
}
