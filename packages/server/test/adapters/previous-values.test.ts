/** Two replicas of one log, one of them on real files, flush, crash and install snapshots at different times. */
import { keysWith, Writer } from '@kvorum/common';
import { ManualClock, Noise } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import * as rig from '@kvorum/test-support/core/rig';
import { b, historyOf, put, remove, setHistory, text } from '@kvorum/test-support/core/values';
import { runsOf, seedsUpTo } from '@kvorum/test-support/sample';
import { spansOf } from '../../src/core/index.ts';
import { runFlushSteps } from '../../src/core/hosting/flush-steps.ts';
import { Job } from '../../src/core/scheduling/job.ts';
import { DEFERRED_BYTES_MAX } from '../../src/core/state/batch.ts';
import { isPartKey } from '../../src/core/state/history/previous-records.ts';
import { FoundRecords, lookUpSealed } from '../../src/core/storage/look-up.ts';
import { seal } from '../../src/core/storage/sealed-record.ts';
import { storageKinds } from '../acceptance/storages.ts';
import { abort, commit, intentOf, prepare } from '../core/features/transactions/commands.ts';

const { GROUP, Replica, Rig, step, VERSION_4 } = rig;
const BUDGET = 2 * 1024 * 1024;
const ENTRIES = 150;
const FINALIZE_AT = 15;

/** Values are unique, and differ in their first bytes. */
const nameOf = (value) => value && text(value.subarray(0, 16)).split(' ')[0];
const historyIn = (replica) => replica.state.coordination.history;

function changesOf(replica, before) {
  const { changes, next } = replica.state.query(historyOf('', undefined, { before }));
  return next ? [...changes, ...changesOf(replica, next)] : changes;
}

function apply(replica, { header, commands }) {
  replica.header = header;
  return commands.length === 0 ? replica.tick(25) : replica.runAll(commands, 0, 25);
}

/** A replica on real files. */
class Follower {
  flush;

  constructor(storage) {
    this.storage = storage;
    this.replica = new Replica(storage.ports.state);
  }

  /** Runs at most this many steps of the flush, and then writes it if they were all. */
  async write(steps = Infinity) {
    const flush = (this.flush ??= this.replica.state.startFlush());
    const { state } = this.storage.ports;
    const host = { storage: state, bytesMax: 300_000, mayGoOn: () => steps-- > 0, onWritten: () => undefined };
    const run = () => runFlushSteps(host, GROUP, flush.steps);
    if (flush?.steps) await new Promise((onEnd) => new Job(new ManualClock(), { run, onEnd }).start());
    if (flush && steps >= 0)
      await new Promise((done) => state.commit([{ group: GROUP, records: flush.records }], done));
  }

  flushed() {
    this.flush?.flushed();
    this.flush = undefined;
  }

  async restart(log) {
    await this.storage.reopen();
    [this.replica, this.flush] = [new Replica(this.storage.ports.state), undefined];
    for (const entry of log.slice(this.replica.state.applied.index)) apply(this.replica, entry);
  }

  async install(records) {
    const install = this.storage.ports.state.install(GROUP);
    await new Promise((done) => install.add(records, done));
    await new Promise((done) => install.finish(done));
    this.flush = undefined;
    this.replica.state.reload();
  }

  dump() {
    const snapshot = this.storage.ports.state.snapshot(GROUP);
    const records = snapshot.next(Infinity).map(({ key, value }) => ({ key: key.slice(), value: value.slice() }));
    snapshot.close();
    return records;
  }
}

/** Chooses commands, and knows what each change replaces. */
class Model {
  values = new Map();
  /** By key, the newest first. */
  replaced = new Map();
  purged = [];
  intent;
  #count = 0;

  constructor(noise) {
    this.noise = noise;
  }

  #value() {
    const bytes = [10, 10, 300, 300, 3000, 3000, 20_000, 150_000][this.noise.below(8)];
    return `v${(this.#count += 1)} `.padEnd(bytes, 'x');
  }

  #change(key, value) {
    if (value === undefined && !this.values.has(key)) return;
    this.replaced.set(key, [this.values.get(key), ...(this.replaced.get(key) ?? [])]);
    if (value === undefined) this.values.delete(key);
    else this.values.set(key, nameOf(b(value)));
  }

  #write(key, write) {
    const value = this.#value();
    this.#change(key, value);
    return write(key, value);
  }

  next(isFinalized) {
    const { noise } = this;
    const key = () => `${'ab'[noise.below(2)]}/${noise.below(12)}`;
    const choice = noise.below(23);
    if (choice >= 20) return [];
    if (choice < 10) return Array.from({ length: 1 + noise.below(6) }, () => this.#write(key(), put));
    if (choice < 12) return [key()].map((name) => (this.#change(name), remove(name)));
    if (choice < 14) return [rig.atomic(['a/1', 'b/1'].map((name) => this.#write(name, step.put)))];
    if (choice < 18) return [this.#twoPhases()];
    if (choice === 18 && isFinalized) {
      const lease = (this.#count += 1);
      const leased = this.#write('leased', (name, value) => rig.putWith(name, rig.leased(lease), value));
      this.#change('leased');
      return [rig.grant(lease, 3_600_000), leased, rig.revoke(lease)];
    }
    for (const [name, replaced] of this.replaced)
      if (name.startsWith('a/')) this.purged.push(...replaced.splice(0).filter(Boolean));
    return [{ type: 'purge', key: b('a/'), end: keysWith(b('a/')).end }];
  }

  #twoPhases() {
    const { intent } = this;
    this.intent = intent ? undefined : { writes: ['t/1', 't/2'].map((key) => [key, this.#value()]) };
    if (!intent) return prepare(this.intent.writes.map(([key, value]) => step.put(key, value)));
    if (this.noise.below(3) === 0) return abort(intent.revision);
    for (const [key, value] of intent.writes) this.#change(key, value);
    return commit(intent.revision);
  }

  /** Returns the changes in short. */
  check(replica) {
    const seen = new Map();
    // The values of a span that overflows the budget are missing until the leader has trimmed it.
    const mayLack = historyIn(replica).trimmer.uncounted?.bytes === DEFERRED_BYTES_MAX;
    return changesOf(replica).map(({ key, revision, previous }) => {
      const place = seen.get(text(key)) ?? 0;
      seen.set(text(key), place + 1);
      if (previous || !mayLack) expect(nameOf(previous?.value)).toBe(this.replaced.get(text(key))[place]);
      return `${revision} ${text(key)}`;
    });
  }
}

async function disturb(noise, follower, leader, log, model) {
  const choice = noise.below(16);
  if (choice < 2) leader.flush();
  else if (choice < 4) follower.flush ??= follower.replica.state.startFlush();
  else if (choice < 6) {
    await follower.write();
    // The storage has a flush a moment before the replica knows.
    model.check(follower.replica);
    follower.flushed();
  } else if (choice === 6) {
    await follower.write(noise.below(5));
    await follower.restart(log);
  } else if (choice === 7 && noise.below(3) === 0) await follower.install(leader.flush().storage.dump(GROUP));
}

it.for(seedsUpTo(runsOf(10)))(
  'gives every retained change its previous value at each replica (seed %i)',
  { tags: 'release' },
  async (seed) => {
    const storage = await storageKinds[0].create();
    onTestFinished(() => storage.close());
    const [noise, leader, follower, log] = [new Noise(seed), new Rig(), new Follower(storage), []];
    const model = new Model(noise);
    const append = (commands) => {
      const deferred = historyIn(leader).trimmer.uncounted;
      const header = log.length < FINALIZE_AT ? VERSION_4 : { ...VERSION_4, clusterVersion: 5, deferred };
      log.push({ header, commands });
      apply(follower.replica, log.at(-1));
      return apply(leader, log.at(-1));
    };
    append([setHistory({ bytes: BUDGET })]);
    while (log.length < ENTRIES) {
      const commands = model.next(log.length >= FINALIZE_AT);
      const [outcome] = append(commands);
      if (commands[0]?.type === 'prepare') model.intent.revision = intentOf(outcome);
      await disturb(noise, follower, leader, log, model);
      if (log.length % 5 === 0) expect(model.check(follower.replica)).toEqual(model.check(leader));
    }

    for (let ticks = 0; ticks < 100; ticks += 1) {
      leader.flush();
      append([]);
    }
    for (let flushes = 0; flushes < 2; flushes += 1) await follower.write().then(() => follower.flushed());
    const [stored, ofLeader] = [follower.dump(), leader.flush().storage.dump(GROUP)];
    const isPrevious = ({ key }) => isPartKey(key);
    const [previous, expected] = [stored, ofLeader].map((all) =>
      Buffer.concat(all.filter(isPrevious).map((r) => r.value)),
    );
    expect(previous.equals(expected)).toBe(true);
    expect(historyIn(leader).view.floor).toBeGreaterThan(FINALIZE_AT);
    expect(previous.length).toBeGreaterThan(0);
    expect(previous.length).toBeLessThan(BUDGET);
    const everything = Buffer.concat(stored.map(({ value }) => value));
    expect(model.purged.filter((name) => everything.includes(`${name} x`))).toEqual([]);
  },
);

it('reads many keys in the order of the request, from tables, memory and value files', async () => {
  const storage = await storageKinds[0].create();
  onTestFinished(() => storage.close());
  const [noise, { state }, expected] = [new Noise(1), storage.ports, new Map()];
  const key = () => `${['', 'a/long/shared/prefix/', 'z'][noise.below(3)]}${noise.below(5000)}`;
  for (const count of [6000, 6000, 2000, 10]) {
    const written = new Map(Array.from({ length: count }, () => [key(), [0, 9, 200, 200, 2500][noise.below(5)]]));
    for (const [name, bytes] of written) expected.set(name, bytes === 0 ? undefined : `${name}:${count}`.padEnd(bytes));
    const records = [...written.keys()]
      .sort()
      .map((name) => ({ key: b(name), value: expected.get(name) && b(expected.get(name)) }));
    await new Promise((done) => state.commit([{ group: GROUP, records: spansOf(records) }], done));
  }
  for (const [count, bytesMax] of [
    [1, 1],
    [30, Infinity],
    [8000, Infinity],
    [8000, 100_000],
  ]) {
    const names = Array.from({ length: count }, key);
    const keysFrom = (first) =>
      names
        .slice(first)
        .reduce((writer, name) => writer.text(name), new Writer())
        .finish();
    const untimed = new FoundRecords(
      lookUpSealed(() => seal(1, (writer) => writer.raw(new Uint8Array(100))), keysFrom(0), bytesMax),
    );
    expect(untimed.count === count).toBe(bytesMax !== 100_000);
    // On a busy machine, the thread answers for fewer keys at a time.
    const values = [];
    do {
      const found = new FoundRecords(
        await new Promise((done) => state.lookUp(GROUP, keysFrom(values.length), bytesMax, done)),
      );
      values.push(...Array.from({ length: found.count }, (_, place) => found.at(place) && text(found.at(place))));
    } while (bytesMax === Infinity && values.length < count);
    expect(values.length === count).toBe(bytesMax !== 100_000);
    expect(values).toEqual(names.slice(0, Math.max(1, values.length)).map((name) => expected.get(name)));
  }
});
