/**
 * Writes a set of keys once, and then scans all groups for them, again and again. Each sweep must find every key once,
 * also while the groups split.
 */
import type { ScanQuery } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, keysWith } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import type { ClientCore } from '@kvorum/client/core';
import { addressesOf, GroupSplitError, heirsAfter } from '@kvorum/client/core/internal';
import { Complaints } from '../checkers/index.ts';
import type { RandomStream } from '../world/random-stream.ts';
import type { World } from '../world/world.ts';

const PREFIX = 'fixed/';
const KEYS = Array.from({ length: 24 }, (_, place) => PREFIX + String(place).padStart(2, '0'));
const RANGE = keysWith(encodeUtf8(PREFIX));
const TIMEOUT_MS = 1000;
const PAUSE_US_MIN = 1000;
const PAUSE_US_MAX = 150_000;

/** The part of a sweep that remains in one group. */
interface Rest {
  readonly address: GroupAddress;
  readonly start: Uint8Array;
}

export class SweepLoad {
  readonly complaints = new Complaints();
  /** The number of times that a sweep went on in the heirs of a group. */
  continued = 0;
  isStopping = false;
  isIdle = false;
  readonly #world: World;
  readonly #random: RandomStream;
  readonly #core: ClientCore;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random.stream('sweeps');
    this.#core = world.client().core;
    this.#write(KEYS);
  }

  #write([name, ...rest]: readonly string[]): void {
    if (name === undefined) return this.#sweep();
    const key = encodeUtf8(name);
    this.#core.submit({ type: 'put', key, value: key }, TIMEOUT_MS, (outcome) => {
      if (outcome instanceof Error) this.#later(() => this.#write([name, ...rest]));
      else this.#write(rest);
    });
  }

  #sweep(): void {
    const { layout } = this.#core;
    this.isIdle = this.isStopping;
    if (layout === undefined || this.isIdle) return;
    const groups = addressesOf(layout).map((address) => ({ address, start: RANGE.start }));
    this.#readPage(this.#random.shuffle(groups), []);
  }

  #readPage([rest, ...others]: readonly Rest[], found: readonly string[]): void {
    if (rest === undefined) return this.#judge(found);
    const { address, start } = rest;
    const keysMax = this.#random.int(2, KEYS.length);
    const query: ScanQuery = { type: 'scan', key: start, end: RANGE.end, reverse: false, detail: 'keys', keysMax };
    const freshness = this.#random.chance(0.5) ? ({ level: 'session' } as const) : undefined;
    const proceed = (rests: readonly Rest[], keys: readonly string[] = []): void =>
      this.#later(() => this.#readPage([...rests, ...others], [...found, ...keys]));
    this.#core.submit(
      query,
      TIMEOUT_MS,
      (outcome) => {
        if (outcome instanceof GroupSplitError) {
          this.continued += 1;
          return proceed(heirsAfter(outcome, address).map((heir) => ({ address: heir, start })));
        }
        if (outcome instanceof Error || outcome.type !== 'page') return proceed([rest]);
        const keys = outcome.entries.map(({ key }) => decodeUtf8(key));
        proceed(outcome.next === undefined ? [] : [{ address, start: outcome.next }], keys);
      },
      freshness,
      address,
    );
  }

  #judge(found: readonly string[]): void {
    const wrong = KEYS.find((key) => found.filter((each) => each === key).length !== 1);
    const { nowMs } = this.#world;
    if (wrong !== undefined)
      this.complaints.add(() => `sweep: the scan that ended at ${nowMs} ms did not find ${wrong} once`);
    this.#sweep();
  }

  #later(act: () => void): void {
    this.#world.schedule.after(this.isStopping ? PAUSE_US_MIN : this.#random.int(PAUSE_US_MIN, PAUSE_US_MAX), act);
  }
}
