/**
 * Imports the links of a file, each together with its pages. The lines of a collection may come in any order.
 *
 * 1. A link whose collection is whole in the file is written after its pages.
 * 2. A link that was void in its cluster is copied as it is, but replaces no value.
 * 3. Any other link is left out, and so are pages without a link.
 *
 * State: the positions in the spool of the entries with each attachment id.
 */
import type { Layout } from '@kvorum/common';
import { attachmentIdOf, linkOf } from '@kvorum/common/internal';
import type { ReadSaved, Target } from '@kvorum/redis/internal';
import { fromBytes, SavedCollection, shapeOf, STAGING_SPACE } from '@kvorum/redis/internal';
import { asStored } from '@kvorum/client/internal';
import type { CommandContext } from '../../command.ts';
import { hasExpired, ttlNow } from '../entry-expiry.ts';
import type { EntrySpool, SpooledEntry } from '../entry-spool.ts';
import { quote, quoteAll } from '../entry.ts';
import type { ImportCommand } from '../options.ts';
import type { Outcome, Tally, Write } from '../write-entries.ts';

interface Positions {
  readonly links: number[];
  /** The head, the pages and the owner record. */
  readonly attachments: number[];
  bytes: number;
}

/** About the most that one collection has in flight. */
const IN_FLIGHT_BYTES_MAX = 512 * 1024;

export class FileCollections {
  readonly #spool: EntrySpool;
  readonly #tally: Tally;
  readonly #context: CommandContext;
  readonly #target: Target;
  readonly #positions = new Map<string, Positions>();
  /** The keys that already have the file's link, but whose members the file lacks. */
  readonly #uncompared: Buffer[] = [];

  constructor(
    spool: EntrySpool,
    tally: Tally,
    { overwrite, dryRun }: ImportCommand,
    layout: Layout,
    context: CommandContext,
  ) {
    const { client, timeoutMs, signal } = context;
    this.#spool = spool;
    this.#tally = tally;
    this.#context = context;
    this.#target = { client, timeoutMs, signal, overwrite, dryRun, shape: shapeOf(layout) };
  }

  /** Takes the entry if it is a link or an attachment, and returns whether it is. */
  take({ key, value, position }: SpooledEntry): boolean {
    const attachmentId = attachmentIdOf(key);
    const id = attachmentId ?? linkOf(value);
    if (id === undefined) return false;
    const positions = this.#positions.get(id) ?? { links: [], attachments: [], bytes: 0 };
    this.#positions.set(id, positions);
    (attachmentId === undefined ? positions.links : positions.attachments).push(position);
    positions.bytes += key.length + value.length;
    return true;
  }

  /** Yields a write for each link that was taken. */
  *writes(): Iterable<Write> {
    for (const positions of this.#positions.values()) {
      const { attachments } = positions;
      const links = positions.links.map((position) => this.#spool.entryAt(position));
      const collection = links[0] && SavedCollection.open(fromBytes(links[0].value), this.#readerOf(attachments));
      const owner = links.find(({ key }) => fromBytes(key) === collection?.key);
      if (collection && owner) {
        const bytes = Math.min(positions.bytes, IN_FLIGHT_BYTES_MAX);
        yield { entry: owner, bytes, send: () => this.#writeCollection(collection, owner, attachments.length) };
      } else this.#tally.omitted += attachments.length;
      for (const entry of links.filter((link) => link !== owner)) {
        const isVoid = entry.isVoid || owner !== undefined;
        // An export includes the staging key of an import that was running meanwhile.
        if (fromBytes(entry.key).startsWith(STAGING_SPACE)) this.#tally.omitted += 1;
        else
          yield { entry, bytes: entry.key.length + entry.value.length, send: () => this.#writeBareLink(entry, isVoid) };
      }
    }
  }

  warnings(): string[] {
    const keys = [...this.#tally.missing, ...this.#uncompared];
    if (keys.length === 0) return [];
    const problem = `the file lacks the members of the large Redis collection${keys.length > 1 ? 's' : ''} ${quoteAll(keys)}`;
    const effect = keys.length > 1 ? 'those keys stay as they are' : 'that key stays as it is';
    return [`${problem}, so ${effect}; import the whole output of "kvorum client export", with its keys unchanged`];
  }

  #readerOf(attachments: readonly number[]): ReadSaved {
    const byKey = new Map(attachments.map((position) => [fromBytes(this.#spool.entryAt(position).key), position]));
    return (key) => {
      const position = byKey.get(key);
      return position === undefined ? undefined : fromBytes(this.#spool.entryAt(position).value);
    };
  }

  async #writeCollection(collection: SavedCollection, link: SpooledEntry, attachments: number): Promise<Outcome> {
    const onProgress = (pages: number): void =>
      this.#context.onProgress(`import: ${pages} of ${attachments} pages of ${quote(link.key)}`);
    const outcome = hasExpired(link)
      ? 'expired'
      : await collection.writeTo(this.#target, () => ttlNow(link), onProgress);
    if (outcome === 'kept' || outcome === 'expired') this.#tally.omitted += attachments;
    else if (outcome === 'unchanged') this.#tally.unchanged += attachments;
    else this.#tally.written += attachments;
    return outcome;
  }

  async #writeBareLink(link: SpooledEntry, isVoid: boolean): Promise<Outcome | 'missing'> {
    if (hasExpired(link)) return 'expired';
    const { key, value } = link;
    const { client, timeoutMs, overwrite, dryRun } = this.#target;
    const found = await client.get(key, asStored({ timeoutMs }));
    const isEqual = found !== undefined && value.equals(found.value);
    if (isEqual && !overwrite) {
      if (!isVoid) this.#uncompared.push(key.subarray(this.#context.namespace.length));
      return 'unchanged';
    }
    const write = () =>
      client.cas(key, { expectedVersion: found?.version ?? 0 }, value, { timeoutMs, ttlMs: ttlNow(link) });
    const mayWrite = isVoid && (found === undefined || isEqual);
    return mayWrite && (dryRun || (await write()).applied) ? 'written' : 'missing';
  }
}
