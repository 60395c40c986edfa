/** A simulated cluster whose syncs take 1 ms, or as long as a test says. */
import { encodeUtf8, KvorumError, NO_EXPIRY } from '@kvorum/common';
import { World } from '../src/world/world.ts';

/** Enough keys to reach every partition. */
export const KEYS = Array.from({ length: 16 }, (_, place) => encodeUtf8(`key-${place}`));

export class SlowDiskRig {
  readonly world: World;
  readonly core;
  #puts = 0;

  constructor(nodes = 3, syncMsAtStart: readonly number[] = []) {
    this.world = new World({
      seed: 1,
      nodes,
      partitions: Math.max(2, nodes),
      replication: Math.min(3, nodes),
      commitUs: [1000, 1000],
    });
    this.setSyncMs(syncMsAtStart);
    this.world.startAll();
    this.core = this.world.client().core;
    this.transact();
    this.world.runFor(3000);
  }

  /** The processes whose status reports a slow disk. */
  get slow(): number[] {
    return this.world.up.filter((process) => this.world.node(process).report().slowDisk !== undefined);
  }

  /** The processes whose metric `disk_slow` is 1. */
  get slowByMetric(): number[] {
    return this.world.up.filter((process) => {
      const families = this.world.metrics(process).families();
      return families.find(({ name }) => name === 'disk_slow').series[0].value === 1;
    });
  }

  /** Changes with every election. */
  get ballots(): number[] {
    return this.world.up.flatMap((process) => this.#groupsAt(process).map(({ ballot }) => ballot));
  }

  setSyncMs(byProcess: readonly number[]): void {
    for (const process of this.world.processes) this.world.disk(process).slowness = byProcess[process] ?? 1;
  }

  /** Makes every read of the process's state take `readMs`, and starts a get of every key. */
  readSlowly(process: number, readMs: number): void {
    const loadUs = [1000 * readMs, 1000 * readMs] as const;
    this.world.disk(process).readFault = { loadUs, cachedRecordsMax: 0, heldRecordsMax: Infinity };
    for (const key of KEYS) this.core.submit({ type: 'get', key }, 5000, () => undefined);
  }

  leads(process: number): boolean {
    return this.#groupsAt(process).some(({ leading }) => leading);
  }

  /** Returns how long the operation took. */
  time(operation, freshness?): number {
    const startMs = this.world.nowMs;
    let outcome;
    this.core.submit(operation, 30_000, (result) => (outcome = result), freshness);
    this.world.runUntil(() => outcome !== undefined, 31_000);
    if (outcome instanceof KvorumError) throw outcome;
    return this.world.nowMs - startMs;
  }

  put(key = KEYS[this.#puts % KEYS.length]): number {
    this.#puts += 1;
    return this.time({ type: 'put', key, value: key });
  }

  startPut(): void {
    this.core.submit({ type: 'put', key: KEYS[0], value: KEYS[0] }, 5000, () => undefined);
  }

  transact(): number {
    const operations = KEYS.map((key) => ({ type: 'put', key, value: key, expiry: NO_EXPIRY }));
    return this.time({ type: 'distributed', key: KEYS[0], checks: [], operations });
  }

  /** Returns the longest latency. */
  writeFor(ms: number): number {
    let longestMs = 0;
    for (const endMs = this.world.nowMs + ms; this.world.nowMs < endMs; this.world.runFor(200))
      longestMs = Math.max(longestMs, this.put());
    return longestMs;
  }

  syncsWithin(ms: number): number {
    const count = (): number => this.world.up.reduce((sum, process) => sum + this.world.disk(process).commitCount, 0);
    const before = count();
    this.world.runFor(ms);
    return count() - before;
  }

  #groupsAt(process: number) {
    return this.world.node(process).report().groups;
  }
}
