/**
 * Pages through the history of keys and prefixes. In some runs it also changes the groups' retention, and in some it
 * writes large values, which fill segments and push other changes out of the in-memory history. In some it overwrites
 * secrets, and purges them and other keys.
 *
 * State: the acknowledged purges, every read, and the changes that were returned, from which later reads take versions
 * and times.
 */
import type { GroupId, Version } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, keysWith, NO_KEY } from '@kvorum/common';
import type {
  GroupAddress,
  HistoryPosition,
  HistorySetCommand,
  PastChange as EncodedChange,
} from '@kvorum/common/internal';
import { ancestorOf, countsOf, HISTORY_AGE_MS_DEFAULT, HISTORY_BYTES_DEFAULT } from '@kvorum/common/internal';
import { GroupSplitError } from '@kvorum/client/core/internal';
import type { HistoryRead, PastChange } from '../../checkers/index.ts';
import type { RandomStream } from '../../world/random-stream.ts';
import type { Application, Reply } from './application.ts';
import type { Program } from './applications.ts';
import type { Selection } from './watch-load.ts';
import { nameOf } from './watch-load.ts';

const PREFIXES = ['', 'ttl/', 'ttl/{a}', 'lease/', 'txn/'];
const REQUESTS_PER_READ_MAX = 12;
const LARGE_VALUE_BYTES = 12_000;
/** The prefix of the keys whose values are unique, and so can be searched for in stored bytes. */
export const SECRETS = 'secret/';
const SECRET_KEYS = ['a', 'ab', 'b'].map((name) => SECRETS + name);

export const noChange: HistorySetCommand = {
  type: 'history-set',
  key: NO_KEY,
  purges: false,
  isEnabled: undefined,
  ageMs: undefined,
  bytes: undefined,
  prefixes: undefined,
};

export interface GroupRead extends HistoryRead {
  readonly address: GroupAddress;
  readonly selection: Selection;
}

export class HistoryLoad implements Program {
  readonly reads: GroupRead[] = [];
  readonly purges: { readonly group: GroupId; readonly revision: Version }[] = [];
  /** The share of the steps that change the retention. */
  readonly #changeRate: number;
  readonly #writesLargeValues: boolean;
  readonly #purgesKeys: boolean;

  constructor(random: RandomStream) {
    this.#changeRate = random.pick([0, 0, 0.1, 0.3, 0.6]);
    this.#writesLargeValues = random.chance(0.3);
    this.#purgesKeys = random.chance(0.3);
  }

  run(app: Application): void {
    const { random } = app.host;
    const configure = (address: GroupAddress, done: () => void): void =>
      app.submit(randomSetting(random), done, address);
    if (this.#changeRate > 0) for (const address of app.groups) configure(address, () => undefined);
    for (let readers = 0; readers < 2; readers += 1) app.repeat((done) => this.#read(app, done));
    app.repeat((done) => (random.chance(this.#changeRate) ? configure(random.pick(app.groups), done) : done()));
    if (this.#purgesKeys) {
      for (const key of SECRET_KEYS.map(encodeUtf8))
        app.repeat((done) =>
          app.submit({ type: 'put', key, value: encodeUtf8(`<secret ${app.host.freshValue()}>`) }, done),
        );
      app.repeat((done) => this.#purge(app, done));
    }
    if (!this.#writesLargeValues) return;
    app.repeat((done) => {
      const value = encodeUtf8(app.host.freshValue().padEnd(LARGE_VALUE_BYTES));
      app.submit({ type: 'put', key: encodeUtf8('large'), value }, done);
    });
  }

  /** Purges a random key or prefix. A read follows at once, so that it may precede the sweep. */
  #purge(app: Application, done: () => void): void {
    const { random } = app.host;
    const address = random.pick(app.groups);
    const selection = random.pick<Selection>([
      { type: 'key', text: random.pick(SECRET_KEYS) },
      { type: 'prefix', text: SECRETS },
      { type: 'prefix', text: random.pick(PREFIXES) },
    ]);
    const purgeIn = ([group = address.group, ...rest]: readonly GroupId[]): void => {
      const onReply = (reply: Reply): void => {
        if (reply instanceof Error || reply.type !== 'result' || reply.result.type !== 'written') return done();
        if (group !== address.group) return purgeIn(rest);
        this.purges.push({ group, revision: reply.result.version });
        app.host.count('ranges purged');
        this.#read(app, done, address);
      };
      app.submit({ type: 'purge', ...rangeOf(selection) }, onReply, { ...address, group });
    };
    // The ancestors store the group's earliest changes. The library purges in all groups.
    const counts = app.core.layout === undefined ? [] : countsOf(app.core.layout);
    purgeIn([...new Set(counts.map((_, splits) => ancestorOf(counts, address.group, splits)))]);
  }

  /** Reads the history page by page. A failed page is requested again, so the read can continue at another member. */
  #read(app: Application, done: () => void, at?: GroupAddress): void {
    const { random, world } = app.host;
    const earlier = this.reads.length > 0 && random.chance(0.6) ? random.pick(this.reads) : undefined;
    const known = earlier !== undefined && earlier.changes.length > 0 ? random.pick(earlier.changes) : undefined;
    const { groups } = app;
    const address = at ?? groups.find(({ group }) => group === earlier?.address.group) ?? random.pick(groups);
    const selection: Selection =
      known && random.chance(0.7) ? { type: 'key', text: known.key } : { type: 'prefix', text: random.pick(PREFIXES) };
    const version = known && random.chance(0.4) ? (known.previous?.version ?? known.revision) : undefined;
    const sinceWallMs = known && random.chance(0.3) ? known.wallMs : 0;
    const changesMax = random.pick([1, 3, 20, 1000]);
    const query = { type: 'history', ...rangeOf(selection), sinceWallMs, version, changesMax } as const;
    const name = `${nameOf(selection)} in group ${address.group}`;
    const read = { name, address, selection, sinceWallMs, version, startMs: world.nowMs, changes: [] as PastChange[] };

    const finish = (isComplete: boolean): void => {
      this.reads.push({ ...read, endMs: world.nowMs, isComplete });
      app.host.count('past changes read', read.changes.length);
      app.host.count('previous values read', read.changes.filter(({ previous }) => previous).length);
      app.host.count('authors read', read.changes.filter(({ author }) => author !== '').length);
      if (isComplete) app.host.count(version === undefined ? 'histories read' : 'histories read by version');
      done();
    };
    const ask = (group: GroupId, before: HistoryPosition | undefined, requestsLeft: number): void => {
      if (requestsLeft === 0) return finish(false);
      const proceed = (from: HistoryPosition | undefined, inGroup = group): void =>
        app.after(random.int(0, 50), () => ask(inGroup, from, requestsLeft - 1));
      app.submit(
        { ...query, before, heir: group === address.group ? undefined : address.group },
        (reply) => {
          if (reply instanceof Error && ['timeout', 'unavailable'].includes(reply.code)) return proceed(before);
          if (reply instanceof GroupSplitError) return finish(false);
          if (reply instanceof Error || reply.type !== 'history') {
            app.host.complain(`history ${name}: answered with ${reply instanceof Error ? reply.code : reply.type}`);
            return finish(false);
          }
          read.changes.push(...reply.changes.map(decoded));
          if (reply.next !== undefined) return proceed(reply.next);
          if (reply.inherited === undefined) return finish(true);
          app.host.count('histories continued at a parent');
          proceed({ segment: reply.inherited.firstSegment, offset: 0 }, reply.inherited.parent);
        },
        { ...address, group },
      );
    };
    ask(address.group, undefined, REQUESTS_PER_READ_MAX);
  }
}

function rangeOf({ type, text }: Selection): { key: Uint8Array; end: Uint8Array | undefined } {
  const key = encodeUtf8(text);
  return { key, end: type === 'key' ? Uint8Array.of(...key, 0) : keysWith(key).end };
}

function randomSetting(random: RandomStream): HistorySetCommand {
  const sometimes = <T>(values: readonly T[]): T | undefined => (random.chance(0.5) ? random.pick(values) : undefined);
  return {
    ...noChange,
    purges: random.chance(0.15),
    isEnabled: sometimes([true, true, true, false]),
    ageMs: sometimes([1000, 3000, 8000, HISTORY_AGE_MS_DEFAULT]),
    bytes: sometimes([1, 500, 5000, 20_000, 100_000, 100_000, HISTORY_BYTES_DEFAULT]),
    prefixes: sometimes([0, 1, 2, 3].map((count) => random.shuffle(PREFIXES).slice(0, count).map(encodeUtf8))),
  };
}

function decoded({ type, key, value, revision, wallMs, author, previous }: EncodedChange): PastChange {
  return {
    type,
    key: decodeUtf8(key),
    value: value && decodeUtf8(value),
    revision,
    wallMs,
    author,
    previous: previous && { version: previous.version, value: decodeUtf8(previous.value) },
  };
}
