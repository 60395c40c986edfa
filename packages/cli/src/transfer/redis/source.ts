/** Lists and reads all keys of a Redis server, many at a time. State: what is known about the server as a whole. */
import type { Content, Description, Entry, Sorter } from '@kvorum/redis/internal';
import { describeKey, LeftOut, readKey, Refusal, scan, unlessRefused } from '@kvorum/redis/internal';
import { finishAll } from '@kvorum/client/internal';
import { FileSorter } from '../../scratch/file-sorter.ts';
import type { Connection } from './connection.ts';
import { RIGHTS_REMEDY } from './explain-failure.ts';
import { ServerInfo } from './server-info.ts';

const KEYS_AT_ONCE = 1000;
const BYTES_AT_ONCE = 4 * 1024 * 1024;
const TRIED_DATABASES_MAX = 256;
const FIELD_TTLS = /(?:subexpiry|keys_with_volatile_items)=[1-9]/;
const STRAY_KEYS_REMEDY =
  'if slots were moving, import again afterwards; otherwise an earlier resharding has left keys on the wrong node, ' +
  'which "redis-cli --cluster check HOST:PORT --cluster-search-multiple-owners" shows';

const infoOmissions = [
  [
    /^master_link_status:down/m,
    'the source is a replica without a link to its primary, and may lack data; import the primary, or promote the replica with REPLICAOF NO ONE',
  ],
  [FIELD_TTLS, 'the TTLs of hash fields were left out; those fields never expire'],
  [/^number_of_functions:[1-9]/m, 'the functions of the source were left out'],
] as const;

export interface Listed {
  readonly database: number;
  readonly name: string;
  /** The key's entry in the list. */
  readonly entry: Entry;
}

/** The result of reading a key; undefined if the key is gone. */
export type Found = (Description & { readonly content: Content }) | LeftOut | undefined;

export class Source {
  readonly warnings = new Set<string>();
  readonly omissions = new Set<string>();
  readonly #connection: Connection;
  readonly #onProgress: (detail: string, key?: Listed) => void;
  #mayHaveFieldTtls = false;
  #isReplica = false;

  constructor(connection: Connection, onProgress: (detail: string, key?: Listed) => void) {
    this.#connection = connection;
    this.#onProgress = onProgress;
  }

  /** Adds an entry with an empty value for each key, and returns their number. */
  async list(keys: Sorter, onlyDatabase: number | undefined): Promise<number> {
    const info = await ServerInfo.of(this.#connection);
    info.refuseLoading();
    this.#isReplica = info.isReplica;
    const databases = await this.#databases(info.text, onlyDatabase === undefined);
    info.refuseUnsyncedReplica(databases.length > 0);
    const others = databases.filter((database) => database !== (onlyDatabase ?? database));
    if (others.length > 0)
      this.warnings.add(`the URL names one database, so these were left out: ${others.join(', ')}`);
    let count = 0;
    for (const database of onlyDatabase === undefined ? databases : [onlyDatabase])
      for await (const names of scan(this.#connection.in(database), KEYS_AT_ONCE, 'scan')) {
        await keys.add(names.map((name) => [`${database} ${name}`, '']));
        count += names.length;
        this.#onProgress(`${count} listed`);
      }
    return count;
  }

  /** Yields the results of `visit` in batches. A failure is thrown once the visits in flight have ended. */
  async *read<T>(keys: Sorter, visit: (key: Listed, found: Found) => T | Promise<T>): AsyncIterable<T[]> {
    for await (const block of keys.read())
      while (block.length > 0) {
        const described = await Promise.all(block.splice(0, KEYS_AT_ONCE).map((entry) => this.#describe(entry)));
        while (described.length > 0) {
          let total = 0;
          const end = described.findIndex(({ bytes }, at) => {
            total += bytes;
            return total > BYTES_AT_ONCE && at > 0;
          });
          const visits = described.splice(0, end < 0 ? Infinity : end).map(async ({ key, read }) => {
            const sorters: Sorter[] = [];
            const newSorter = (): Sorter => {
              const sorter = new FileSorter();
              sorters.push(sorter);
              return sorter;
            };
            return read(newSorter)
              .then((found) => visit(key, found))
              .finally(() => Promise.all(sorters.map((sorter) => sorter.close())));
          });
          yield await finishAll(visits);
        }
      }
  }

  /** The text of INFO commandstats; empty if the server refuses it. */
  async commandStats(): Promise<string> {
    return (await this.#connection.in(0)<string>('info', 'commandstats').catch(unlessRefused)) ?? '';
  }

  async hasFieldTtls({ database, name }: Listed, { type, trees: [read] }: Content): Promise<boolean> {
    if (type !== 'hash' || !this.#mayHaveFieldTtls) return false;
    const call = this.#connection.in(database);
    for await (const block of read?.() ?? [])
      for (let at = 0; at < block.length; at += KEYS_AT_ONCE) {
        const fields = block.slice(at, at + KEYS_AT_ONCE).map(([field]) => field);
        const ttls = await call<number[]>('hpttl', name, 'fields', fields.length, ...fields).catch(unlessRefused);
        if (ttls === undefined) return false;
        if (ttls.some((ttl) => ttl >= 0)) return true;
      }
    return false;
  }

  async #describe(entry: Entry) {
    const key = { database: parseInt(entry[0]), name: entry[0].slice(entry[0].indexOf(' ') + 1), entry };
    const call = this.#connection.in(key.database);
    const description = await describeKey(call, key.name).catch(this.#asFound);
    if (description === undefined || description instanceof LeftOut)
      return { key, bytes: 0, read: () => Promise.resolve<Found>(description) };
    const onProgress = (count: number) => this.#onProgress(`${count} of ${description.length} elements read`, key);
    const read = (newSorter: () => Sorter): Promise<Found> =>
      readKey(call, description, { newSorter, onProgress }).then(
        (content) => content && { ...description, content },
        this.#asFound,
      );
    return { key, bytes: description.bytes, read };
  }

  /** Returns the databases to list, even for a user who may not call INFO. */
  async #databases(info: string, wantsAll: boolean): Promise<number[]> {
    for (const [sign, omission] of infoOmissions) if (sign.test(info)) this.omissions.add(omission);
    this.#mayHaveFieldTtls = info === '' || FIELD_TTLS.test(info);
    if (info === '')
      this.warnings.add(
        'the source refuses INFO, so functions, a broken replication and unsupported commands go unnoticed',
      );
    const databases = Array.from(info.matchAll(/^db(\d+):/gm), ([, number]) => Number(number));
    if (databases.length > 0) return databases;
    for (let database = 0; database < TRIED_DATABASES_MAX; database += 1)
      try {
        const [cursor, names] = await this.#connection.in(database)<[string, string[]]>('scan', 0);
        if (cursor !== '0' || names.length > 0) databases.push(database);
      } catch (error) {
        if (database === 0 || !(error instanceof Refusal)) throw error;
        if (wantsAll && !/out of range|in cluster mode/.test(error.message))
          this.omissions.add(
            `any databases from ${database} on were left out: ${error.message}; ${RIGHTS_REMEDY}, or name one database in the URL`,
          );
        break;
      }
    return databases;
  }

  readonly #asFound = (error: unknown): LeftOut | undefined => {
    if (error instanceof LeftOut) return error;
    if (!(error instanceof Refusal)) throw error;
    if (error.message.startsWith('WRONGTYPE')) return undefined;
    // After an aborted migration, a primary keeps listing keys that no client can read there.
    if (error.message.startsWith('MOVED') && !this.#isReplica) {
      this.warnings.add(STRAY_KEYS_REMEDY);
      return new LeftOut(`${this.#connection.shown} does not own the slot`);
    }
    if (!error.message.startsWith('NOPERM')) throw error;
    this.warnings.add(`to read every key, ${RIGHTS_REMEDY}`);
    return new LeftOut('the source denies access');
  };
}
