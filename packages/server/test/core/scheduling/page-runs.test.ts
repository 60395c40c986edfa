import type { ReadReply, ScanQuery } from '@kvorum/common';
import { ANY_PAGE, defaultSettings } from '@kvorum/common';
import { runFor } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { readerOfNode } from '../../../src/core/messages/reader-id.ts';
import { refusal } from '../../../src/core/messages/replies.ts';
import { continueRun } from '../../../src/core/scheduling/page-runs.ts';
import { ReadScheduler } from '../../../src/core/scheduling/read-scheduler.ts';

/** An endless range, in which page n begins with the key n and has ten keys. */
class Rig {
  nowMs = 0;
  pageMs = 2;
  valueBytes = 0;
  /** The page that the group refuses. */
  refused = Infinity;
  readonly replies: ReadReply[] = [];
  readonly #slices: (() => void)[] = [];
  readonly #clock = { monotonicMs: () => this.nowMs, defer: (slice: () => void) => void this.#slices.push(slice) };
  readonly #host = {
    clock: this.#clock,
    settings: defaultSettings,
    readScheduler: new ReadScheduler(this.#clock, {}, defaultSettings),
  };

  begin(run = runFor()): boolean {
    const query = { ...ANY_PAGE, key: Uint8Array.of(0), run };
    return continueRun(this.#host, query, this.#page(query), {
      claim: { reader: readerOfNode(1), isRange: true, operations: 1 },
      read: (next) => (next.key[0] === this.refused ? refusal('busy', 'locked') : this.#page(next)),
      done: (reply) => void this.replies.push(reply),
    });
  }

  /** Runs all slices, and returns their number. */
  settle(): number {
    let slices = 0;
    for (; this.#slices.length > 0; slices += 1) this.#slices.shift()?.();
    return slices;
  }

  /** The pages of one run. */
  pagesOf(run = runFor()): number {
    if (!this.begin(run)) return 1;
    this.settle();
    return 1 + (this.replies.pop().following?.length ?? 0);
  }

  #page({ key }: ScanQuery): ReadReply {
    this.nowMs += this.pageMs;
    const entries = [{ key, version: 1, value: new Uint8Array(this.valueBytes) }];
    const served = { node: 1, ballot: 1, revision: 1 };
    return { type: 'page', entries, count: 10, next: Uint8Array.of(key[0] + 1), served };
  }
}

it('reads each later page in a slice of its own, and answers once', () => {
  const rig = new Rig();
  expect([rig.begin(), rig.settle(), rig.replies.length]).toEqual([true, 11, 1]);
  expect(rig.replies[0].following.map(({ entries }) => entries[0].key[0])).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
});

it.each([
  ['its pages', {}, { pagesMax: 3, itemsMax: 1000 }, 3],
  ['its items', {}, runFor(35), 4],
  ['its items, at once', {}, runFor(10), 1],
  ['a megabyte', { valueBytes: 300_000 }, runFor(), 4],
  ['its time', { pageMs: 60 }, runFor(), 3],
  ['a refusal', { refused: 5 }, runFor(), 5],
  ['a refusal of the second page', { refused: 1 }, runFor(), 1],
])('ends a run at %s', (_, setup, run, pages) => {
  expect(Object.assign(new Rig(), setup).pagesOf(run)).toBe(pages);
});

it('holds few runs open, and answers further ones with their first page', () => {
  const rig = new Rig();
  const begun = () => Array.from({ length: 100 }, () => rig.begin()).filter(Boolean).length;
  expect(begun()).toBe(8);
  rig.settle();
  expect([rig.replies.length, begun()]).toEqual([8, 8]);
});
