/**
 * Fills two nested quotas with puts, transactions and renames, empties them now and then, and checks that:
 *
 * 1. the keys that are known to exist never exceed a quota by more than its bound;
 * 2. no refused write has taken effect;
 * 3. in the end, the tallies of every replica equal its keys;
 * 4. deleting makes room.
 */
import type { Command, TransactionOperation } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, keysWith, NO_KEY, PAGE_KEYS_MAX } from '@kvorum/common';
import { isSpaceRefusal } from '@kvorum/common/internal';
import type { ClientCore } from '@kvorum/client/core';
import type { Run } from '../run/run.ts';
import type { RandomStream } from '../world/random-stream.ts';

const VALUE = new Uint8Array(90);
/** The size of one key: a name of ten bytes, and its value. */
const KEY_BYTES = 10 + VALUE.length;
const QUOTAS = [
  { prefix: 'q/', keysMax: 120 },
  { prefix: 'q/a/', bytesMax: 40 * KEY_BYTES },
];
/** The highest usage, as a multiple of the quota. The allowances under a small quota add up to half of it. */
const ALLOWED_SHARE = 1.5;
const KEYS_PER_REQUEST_MAX = 2;
const WRITERS = 3;
const TIMEOUT_MS = 2000;
const ROOM_MS_MAX = 10_000;

export class QuotaLoad {
  readonly #run: Run;
  readonly #random: RandomStream;
  /** The keys that are known to exist: their put was acknowledged, and no delete was sent. */
  readonly #live = new Set<string>();
  readonly #refused = new Set<string>();
  #renamed: string | undefined;
  #lastKey = 0;
  #writers = WRITERS;
  #isStopped = false;

  constructor(run: Run) {
    this.#run = run;
    this.#random = run.world.random.stream('quotas');
    const outcome = run.operator.insist({ type: 'quotas', quotas: QUOTAS }, ROOM_MS_MAX);
    run.require(typeof outcome !== 'string', 'the quotas were not set');
    run.world.runFor(1000);
    for (let writer = 0; writer < WRITERS; writer += 1) this.#write(run.world.client().core);
  }

  finish(): void {
    const run = this.#run;
    const { world } = run;
    run.requireWithin(3 * ROOM_MS_MAX, () => this.#refused.size > 0, 'the quota refused nothing');
    this.#isStopped = true;
    run.requireWithin(2 * TIMEOUT_MS, () => this.#writers === 0, 'writes under a quota did not end');
    const isCounted = () =>
      this.#replicas().every(({ names, uses }) =>
        QUOTAS.every(({ prefix }, at) => {
          const keys = names.filter((name) => name.startsWith(prefix)).length;
          return uses[at]?.stored.keys === keys && uses[at].stored.bytes === keys * KEY_BYTES;
        }),
      );
    run.require(world.runUntil(isCounted, 3 * ROOM_MS_MAX, 500), "the quota's tally differs from a replica's keys");
    const names = new Set(this.#replicas().flatMap((replica) => replica.names));
    for (const name of names) run.require(!this.#refused.has(name), `the quota refused ${name}, and it exists`);
    run.count('writes refused by a quota', this.#refused.size);

    const { core } = world.client();
    this.#delete(core, names);
    this.#isStopped = false;
    this.#write(core);
    run.requireWithin(ROOM_MS_MAX, () => this.#live.size > 0, 'deleting made no room under the quota');
    this.#isStopped = true;
  }

  #write(core: ClientCore): void {
    if (this.#isStopped) return void (this.#writers -= 1);
    const random = this.#random;
    const newName = (): string => `q/${random.pick(['a', 'b'])}/${String((this.#lastKey += 1)).padStart(6, '0')}`;
    const names = Array.from({ length: random.int(1, KEYS_PER_REQUEST_MAX) }, newName);
    // Several writers may rename the same key, and only one of them frees its room.
    const deleted = random.chance(0.2) ? this.#renamed : undefined;
    this.#live.delete(deleted ?? '');
    core.submit(commandOf(names, deleted), TIMEOUT_MS, (outcome) => {
      if (!(outcome instanceof Error)) this.#onWritten(names);
      else if (isSpaceRefusal(outcome) && outcome.outcome === 'not-applied') {
        for (const name of names) this.#refused.add(name);
        if (this.#live.size > 90 && random.chance(0.03)) this.#delete(core, this.#live);
      }
      this.#run.world.schedule.after(random.int(0, outcome instanceof Error ? 100_000 : 2000), () => this.#write(core));
    });
  }

  #delete(core: ClientCore, names: Iterable<string>): void {
    for (const name of names) core.submit({ type: 'delete', key: encodeUtf8(name) }, ROOM_MS_MAX, () => undefined);
    this.#live.clear();
  }

  #onWritten(names: readonly string[]): void {
    const run = this.#run;
    for (const name of names) this.#live.add(name);
    [this.#renamed] = names;
    for (const { prefix, keysMax, bytesMax } of QUOTAS) {
      const limit = keysMax ?? bytesMax / KEY_BYTES;
      const keys = [...this.#live].filter((name) => name.startsWith(prefix)).length;
      run.longest('keys beyond a quota', keys - limit);
      const bound = ALLOWED_SHARE * limit + KEYS_PER_REQUEST_MAX * run.world.partitions;
      run.require(keys <= bound, `the quota of ${prefix} has ${keys} keys, and its bound is ${bound}`);
    }
  }

  #replicas() {
    const { world } = this.#run;
    const { start: key, end } = keysWith(encodeUtf8('q/'));
    const groups = Array.from({ length: world.partitions }, (_, place) => place + 1);
    const states = world.up.flatMap((process) =>
      groups.flatMap((group) => world.node(process)?.group(group)?.applied ?? []),
    );
    return states.map((state) => {
      const page = state.query({ type: 'scan', key, end, reverse: false, detail: 'keys', keysMax: PAGE_KEYS_MAX });
      const answer = state.query({ type: 'quota-use', key: NO_KEY, epoch: 0, isExact: true });
      return {
        names: page.type === 'page' ? page.entries.map((entry) => decodeUtf8(entry.key)) : [],
        uses: answer.type === 'quota-use' ? answer.uses : [],
      };
    });
  }
}

function commandOf(names: readonly string[], deleted: string | undefined): Command {
  const operations = names.map((name): TransactionOperation => ({
    type: 'put',
    key: encodeUtf8(name),
    value: VALUE,
    expiry: { type: 'none' },
  }));
  if (deleted !== undefined) operations.push({ type: 'delete', key: encodeUtf8(deleted) });
  const { key } = operations[0] as TransactionOperation;
  return operations.length === 1
    ? { type: 'put', key, value: VALUE }
    : { type: 'distributed', key, checks: [], operations };
}
