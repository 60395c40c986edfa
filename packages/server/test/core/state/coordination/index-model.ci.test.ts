/**
 * Covering, unaware and careless writers at random, on a replica that flushes, restarts and installs snapshots, and on
 * one that never does. A record's value lists its tags, and it has an entry for each.
 */
import type { Command, Expiry, TransactionOperation } from '@kvorum/common';
import { ANY_PAGE, keysWith, NO_EXPIRY } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import {
  atomic,
  deleteRange,
  execute,
  fence,
  grant,
  GROUP,
  leased,
  revoke,
  Rig,
  step,
  ttl,
  VERSION_3,
} from '@kvorum/test-support/core/rig';
import { b, put, remove, text } from '@kvorum/test-support/core/values';
import { seedsUpTo } from '@kvorum/test-support/sample';
import type { Batch } from '../../../../src/core/index.ts';
import { abort, commit, prepare } from '../../features/transactions/commands.ts';
import { listOf, MAIL, marksOf, orphansOf, putEntry, putRecord, register } from './index-commands.ts';
import { Nemesis } from './nemesis.ts';

const IDS = ['ann', 'bob', 'eve', 'joe'];
const TAGS = ['a', 'b', 'c'];
const marker = b(MAIL);

const entriesFor = (id: string, tags = ''): string[] => [...tags].map((tag) => MAIL + tag + id);

class World {
  readonly rig = new Rig();
  readonly nemesis = new Nemesis();
  readonly #noise: Noise;
  readonly #log: Batch[] = [];

  constructor(seed: number) {
    this.#noise = new Noise(seed);
    for (const rig of [this.rig, this.nemesis.rig]) rig.header = { ...VERSION_3, clusterVersion: 8 };
    this.run(register());
  }

  get indexes() {
    return this.rig.state.machine.indexes;
  }

  /** Both replicas must give the same result and the same events. */
  run(command: Command, elapsedMs = 0): void {
    this.nemesis.act(this.#noise, this.#log, this.rig);
    const commands = [execute([command])];
    this.#log.push({ commands, elapsedMs, outageMs: 0 });
    const [plain, disturbed] = [this.rig, this.nemesis.rig].map((rig) => [
      rig.apply(commands, elapsedMs),
      rig.takeEvents(),
    ]);
    expect(disturbed).toEqual(plain);
  }

  write(isAware: boolean): void {
    const id = this.#pick(IDS);
    const tags = TAGS.filter(() => this.#noise.below(2) === 0).join('');
    const expiry = this.#pick<Expiry>([NO_EXPIRY, NO_EXPIRY, ttl(60), leased(1)]);
    const entries = entriesFor(id, tags);
    const covering = [
      { ...putRecord(`users/${id}`, entries, expiry), value: b(tags) },
      ...entries.map((entry) => putEntry(entry, id)),
    ];
    const choices = [
      this.#transaction(covering),
      this.#transaction(covering),
      this.#transaction([step.delete(`users/${id}`)]),
      deleteRange(`users/${id}`, 'users0'),
      this.#pick([grant(1, 1000), grant(1, 1000), revoke(1), fence()]),
      this.#finish(),
      this.#finish(),
    ];
    const left = entriesFor(id, this.rig.get(`users/${id}`)).filter((entry) => !entries.includes(entry));
    const anyEntry = MAIL + this.#pick(TAGS) + id;
    const unaware = [
      put(`users/${id}`, tags),
      // A client of release 0.7 writes correct entries.
      this.#transaction([
        step.put(`users/${id}`, tags, expiry),
        ...left.map(step.delete),
        ...entries.map((entry) => step.put(entry, id)),
      ]),
      remove(anyEntry),
      this.#transaction([step.put(anyEntry, this.#pick(IDS), this.#pick([NO_EXPIRY, ttl(30)]))]),
    ];
    this.run(this.#pick(isAware ? choices : [...choices, ...unaware]), this.#noise.below(20));
  }

  finishAll(): void {
    while (this.rig.state.machine.intents.size > 0) this.run(this.#finish());
  }

  sweep(): void {
    for (const { record: key, entry, holder, isMarked } of this.indexes.orphansFrom(this.indexes.registrationOf(marker))
      .orphans) {
      const orphan = { key, marker, entry };
      const deletion = [
        { type: 'delete-entry', key: entry, holder },
        { type: 'drop-orphan', ...orphan },
      ];
      this.run(
        isMarked ? atomic([{ type: 'relist-orphan', ...orphan }]) : atomic(deletion, [{ type: 'orphan', ...orphan }]),
      );
    }
  }

  settle(): void {
    for (const { record, changedKey, sequence } of this.rig.state.query({ type: 'index-marks', key: marker, after: 0 })
      .marks) {
      const id = text(record).slice('users/'.length);
      const entries = entriesFor(id, this.rig.get(text(record)));
      const isStale = text(changedKey).startsWith(MAIL) && !entries.includes(text(changedKey));
      this.run(
        atomic([
          ...entries.map((entry) => putEntry(entry, id)),
          ...(isStale ? [{ type: 'delete-entry', key: changedKey, holder: b(id) }] : []),
          { type: 'cover', key: record, marker, entries: entries.map((entry) => b(entry)) },
          { type: 'unmark', key: changedKey, marker, record, sequence },
        ]),
      );
    }
  }

  /** The entries that exist, each with its holder. */
  entries(): string[] {
    const { start, end } = keysWith(marker);
    const { entries } = this.rig.state.query({ ...ANY_PAGE, key: start, end, detail: 'values', keysMax: 1000 });
    return entries.map(({ key, value }) => `${text(key)}=${text(value)}`);
  }

  /** The entries that a record should have, each with its holder. */
  wanted(id: string): string[] {
    return entriesFor(id, this.rig.get(`users/${id}`)).map((entry) => `${entry}=${id}`);
  }

  #transaction(operations: TransactionOperation[]): Command {
    return this.#noise.below(3) === 0 ? prepare(operations) : atomic(operations);
  }

  #finish(): Command {
    const [oldest] = this.rig.state.machine.intents.all;
    return this.#pick([commit, commit, abort])(oldest?.revision ?? 0);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#noise.below(choices.length)] as T;
  }
}

it.each(seedsUpTo(8))(
  'every record has its entries or a mark, and nothing stale outlasts the sweep (seed %i)',
  (seed) => {
    const world = new World(seed);
    const { rig } = world;
    const isAware = seed % 4 === 0;
    for (let round = 1; round <= 160; round += 1) {
      world.write(isAware);
      if (round % 7 === 0) world.sweep();
      if (round % 23 === 0) world.settle();
      const [marks, entries] = [marksOf(rig), world.entries()];
      for (const id of IDS)
        if (!marks.some((mark) => mark.startsWith(`users/${id}`)))
          expect(entries).toEqual(expect.arrayContaining(world.wanted(id)));
      expect(world.indexes.backlog).toEqual({ marks: isAware ? 0 : marks.length, orphans: orphansOf(rig).length });
      if (round % 40 !== 0) continue;

      world.finishAll();
      world.settle();
      world.sweep();
      expect(world.entries()).toEqual(IDS.flatMap((id) => world.wanted(id)).sort());
      expect(world.indexes.backlog).toEqual({ marks: 0, orphans: 0 });
      for (const id of IDS) expect(listOf(rig, `users/${id}`)).toEqual(entriesFor(id, rig.get(`users/${id}`)));
    }
    world.nemesis.finishFlush();
    const [plain, disturbed] = [rig, world.nemesis.rig].map((each) =>
      each
        .flush()
        .storage.dump(GROUP)
        .filter(({ key }) => key[0] === 0x6c && key[1] >= 21),
    );
    expect(disturbed).toEqual(plain);
  },
);
