/** Turns the entries of an import into writes, and counts their outcomes. */
import { KvorumError } from '@kvorum/common';
import type { Bounds } from '@kvorum/client/internal';
import { asStored, BoundedWriter, storedValueOf } from '@kvorum/client/internal';
import type { CommandContext } from '../command.ts';
import type { ImportCommand } from './options.ts';
import { hasExpired, hasTtl, ttlNow } from './entry-expiry.ts';
import type { Entry } from './entry.ts';
import { quote } from './entry.ts';

export type Outcome = 'written' | 'replaced' | 'unchanged' | 'kept' | 'expired';

/** Counts the results of an import. A dry run counts the predicted results. */
export class Tally {
  written = 0;
  /** Keys that existed with the value of the input. */
  unchanged = 0;
  /** The unchanged keys for which the input has a TTL. */
  unusedTtls = 0;
  /** Keys that existed with another value, and the first few of them. */
  kept = 0;
  readonly keptNames: string[] = [];
  /** Keys whose deadline had passed. */
  expired = 0;
  /** The links that were left out, because the input lacks their pages. */
  readonly missing: Buffer[] = [];
  /** The attachments of the links that were not written. */
  omitted = 0;
  /** In a dry run with --overwrite: the written keys that exist. */
  replaced = 0;

  get done(): number {
    return this.written + this.unchanged + this.kept + this.expired + this.missing.length + this.omitted;
  }

  count(outcome: Outcome, quoteKey: () => string, isExpiring: boolean): void {
    this[outcome] += 1;
    if (outcome === 'replaced') this.written += 1;
    if (outcome === 'unchanged' && isExpiring) this.unusedTtls += 1;
    if (outcome === 'kept' && this.kept <= NAMED_KEYS_MAX) this.keptNames.push(quoteKey());
  }
}

const NAMED_KEYS_MAX = 5;
const IN_FLIGHT_MAX: Bounds = { writes: 4000, bytes: 2 * 1024 * 1024 };

/** The import of one key. */
export interface Write {
  readonly entry: Entry<Buffer>;
  /** What the write has in flight. */
  readonly bytes: number;
  /** Writes the key, unless its pages are `missing`. */
  readonly send: () => Promise<Outcome | 'missing'>;
}

/** Returns the write of an entry that is neither a link nor an attachment. */
export function plainWrite(
  entry: Entry<Buffer>,
  { overwrite, dryRun }: ImportCommand,
  { client, timeoutMs }: CommandContext,
): Write {
  const { key, value } = entry;
  const send = async (): Promise<Outcome> => {
    if (hasExpired(entry)) return 'expired';
    const ttlMs = ttlNow(entry);
    let existing: Uint8Array | undefined;
    if (dryRun) existing = (await client.get(key, asStored({ timeoutMs })))?.value;
    else if (overwrite) await client.put(key, value, { timeoutMs, ttlMs });
    else {
      const result = await client.cas(key, { expectedVersion: 0 }, value, { timeoutMs, ttlMs });
      if (!result.applied) existing = storedValueOf(result);
    }
    if (existing === undefined) return 'written';
    if (overwrite) return 'replaced';
    return value.equals(existing) ? 'unchanged' : 'kept';
  };
  return { entry, bytes: key.length + value.length, send };
}

/** Rejects with a failure once the requests in flight have ended, and with the signal's reason at once. */
export async function writeEntries(
  blocks: AsyncIterable<Iterable<Write>>,
  tally: Tally,
  { namespace, signal }: CommandContext,
  onProgress: () => void,
): Promise<void> {
  async function sendAndCount({ entry, send }: Write): Promise<void> {
    try {
      const outcome = await send();
      if (outcome === 'missing') tally.missing.push(entry.key.subarray(namespace.length));
      else tally.count(outcome, () => quote(entry.key.subarray(namespace.length)), hasTtl(entry));
    } catch (error) {
      throw located(error, entry);
    } finally {
      onProgress();
    }
  }

  const writer = new BoundedWriter(IN_FLIGHT_MAX, signal);
  for await (const writes of blocks) {
    for (const write of writes) {
      if (!writer.hasRoom) await writer.waitForRoom();
      writer.start(write.bytes, () => sendAndCount(write));
    }
  }
  await writer.finish();
}

/** Names the entry if the token may not access its key. */
function located(error: unknown, { line, key }: Entry): unknown {
  if (!(error instanceof KvorumError) || error.code !== 'forbidden') return error;
  const { code, detail, outcome } = error;
  return new KvorumError(code, `line ${line}, key ${quote(key)}: ${detail}`, { cause: error, outcome });
}
