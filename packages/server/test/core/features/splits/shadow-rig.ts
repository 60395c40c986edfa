/** A node's flusher and shadows over a scripted state of group 1, whose records have every fate. */
import type { GroupId, Layout } from '@kvorum/common';
import { bytesToMapKey, mapKeyToBytes, MetricsRegistry, settingsWith } from '@kvorum/common';
import { ListLogger, ManualClock } from '@kvorum/testing';
import { layoutOf } from '@kvorum/test-support/core/values';
import { seal, spansOf } from '../../../../src/core/index.ts';
import { Flusher } from '../../../../src/core/hosting/flusher.ts';
import { Shadows } from '../../../../src/core/features/splits/shadows.ts';
import { GROUP_RECORD, numberToName, SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';
import { MACHINE_RECORD } from '../../../../src/core/state/state-machine.ts';
import { lookUpSealed } from '../../../../src/core/storage/look-up.ts';
import { MemoryShadows } from '../../../../src/core/storage/memory-shadows.ts';
import { ColdStorage } from '../../cold-storage.ts';

export const PARENT = 1;

const side = (kind: number, name: string): string => String.fromCharCode(SIDE_RECORD, kind) + name;

/** Makes the storage keys of some kinds of records. */
export const keyOf = {
  key: (name: string) => String.fromCharCode(MACHINE_RECORD) + name,
  timer: (name: string) => side(sideKinds.timer, numberToName(name.length) + name),
  lease: (name: string) => side(sideKinds.lease, name),
  result: (name: string) => side(sideKinds.result, name),
  segment: (name: string) => side(sideKinds.historySegment, name),
  session: (name: string) => String.fromCharCode(GROUP_RECORD.session) + name,
};

export const valueOf = (number: number): Uint8Array => seal(1, (writer) => writer.uint(number));

export const preparing = (partitions: number): Layout => ({ ...layoutOf(1), goal: { partitions } });
export const committed = (...counts: number[]): Layout => ({
  ...layoutOf(counts.at(-1)),
  formerCounts: counts.slice(0, -1),
});

type Changes = Map<string, Uint8Array | undefined>;

export function inOrder(changes: Changes) {
  return [...changes]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => ({ key: mapKeyToBytes(name), value }));
}

export const asMap = (records) => new Map(records.map(({ key, value }) => [bytesToMapKey(key), value]));

/** Repeats every change to the shadows in a copy that a test can read. */
class ObservedStorage extends ColdStorage {
  readonly shadows = new MemoryShadows();
  onCommitted = () => undefined;

  lookUp(group, keys, bytesMax, done): void {
    const state = asMap(this.dump(group));
    this.commits.add(() => done(lookUpSealed((key) => state.get(bytesToMapKey(key)), keys, bytesMax / 8)));
  }

  override commit(mutations, done): void {
    super.commit(mutations, () => {
      for (const { group, shadows } of mutations) this.shadows.change(group, shadows);
      this.onCommitted();
      done();
    });
  }
}

class ScriptedState {
  changes: Changes = new Map();
  /** The records that the next flush writes in a step. */
  ahead: Changes = new Map();
  cut;
  isBeingReplaced = false;
  unflushedBytes = 0;
  loads = 0;
  onCut = () => undefined;

  get hasUnflushed(): boolean {
    return !this.isBeingReplaced && (this.changes.size > 0 || this.cut !== undefined);
  }

  startFlush() {
    if (!this.hasUnflushed) return undefined;
    const { changes, ahead, cut, loads } = this;
    [this.changes, this.ahead, this.cut] = [new Map(), new Map(), undefined];
    this.unflushedBytes = 0;
    function* steps() {
      if (ahead.size > 0) yield { type: 'write', records: spansOf(inOrder(ahead)) };
    }
    const isVoid = () => this.isBeingReplaced || this.loads !== loads;
    return { steps: steps(), records: spansOf(inOrder(changes)), cut, isVoid, flushed: () => cut && this.onCut() };
  }
}

export class ShadowRig {
  readonly storage = new ObservedStorage();
  readonly logger = new ListLogger();
  readonly logStorage = { isFull: false, space: { freeBytes: 1000, reserveBytes: 100 } };
  readonly replicas = new Map();
  /** The mutations that a transfer of a replica snapshot would follow. */
  readonly followed = [];
  readonly woken: GroupId[] = [];
  readonly #limits;
  layout = layoutOf(1);
  splits = 0;
  clock: ManualClock;
  state: ScriptedState;
  flusher: Flusher;
  shadows: Shadows;

  constructor(limits = {}) {
    this.#limits = limits;
    this.restart();
  }

  /** Loses the unflushed changes and the commits in flight. */
  restart(): void {
    this.flusher?.stop();
    this.shadows?.stop();
    this.storage.commits.lose();
    this.clock = new ManualClock();
    this.state = new ScriptedState();
    this.state.onCut = () => (this.splits += 1);
    const { clock, storage, replicas, logger, logStorage } = this;
    Object.defineProperty(this.state, 'splits', { get: () => this.splits });
    replicas.set(PARENT, {
      group: PARENT,
      applied: Object.assign(this.state, { coordination: { history: { table: {} } } }),
      input() {},
    });
    const base = settingsWith({});
    const settings = { ...base, limits: { ...base.limits, flushBytes: 128, snapshotChunkBytes: 32, ...this.#limits } };
    const flusherHost = {
      self: 1,
      replicas,
      retainFrom: () => Infinity,
      onWritten: (mutation) => this.followed.push(mutation),
      mirror: (replica, flush, bytes) => this.shadows.mirror(replica, flush, bytes),
    };
    const duration = new MetricsRegistry().histogram('checkpoint_duration_seconds');
    this.flusher = new Flusher(clock, storage, flusherHost, settings, duration);
    this.shadows = new Shadows({
      clock,
      logger,
      logStorage,
      stateStorage: storage,
      settings,
      replicas,
      flusher: this.flusher,
      layout: () => this.layout,
      leftovers: () => [],
      loop: { wake: (group) => this.woken.push(group) },
    });
  }

  /** Stores this many keys. */
  fill(count: number): this {
    const keys = Array.from({ length: count }, (_, at) => [keyOf.key(`k${at}`), valueOf(at)] as const);
    this.storage.write(PARENT, inOrder(new Map(keys)));
    return this;
  }

  flush(): void {
    this.flusher.flushAll(() => undefined);
  }

  /** Completes the loads and one commit, and lets time pass. */
  step(): void {
    this.shadows.onHeartbeatRound();
    this.storage.load();
    if (this.storage.commits.waiting.length > 0) this.storage.commits.finish();
    this.clock.advance(10);
  }

  runUntil(isDone: () => boolean): void {
    for (let steps = 0; !isDone(); steps += 1) {
      if (steps > 10_000) throw new Error('the condition never held');
      this.step();
    }
  }

  get hasShadows(): boolean {
    return this.storage.shadowNote(PARENT) !== undefined;
  }

  /** Replaces the state, as a replica snapshot does. */
  install(records: Changes): void {
    const { state, storage } = this;
    state.isBeingReplaced = true;
    const install = storage.install(PARENT);
    install.add(inOrder(records), () => undefined);
    install.finish(() => {
      storage.shadows.drop(PARENT);
      this.shadows.onInstalled(PARENT);
      Object.assign(state, { isBeingReplaced: false, changes: new Map(), ahead: new Map(), loads: state.loads + 1 });
    });
  }

  /** Waits for the shadows, and flushes a cut. */
  cut(counts: number[], recordsOf = () => []): void {
    this.runUntil(() => this.shadows.prepareCut(PARENT, counts));
    this.state.cut = { recordsOf };
    this.flush();
    this.runUntil(() => this.splits === counts.length - 1);
  }
}
