/** What bounds the work and the memory of indexes. */
import type { Command, Expiry } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { atomic, fence, grant, leased, names, revoke, Rig, step, ttl, VERSION_3 } from '@kvorum/test-support/core/rig';
import { b, put, remove } from '@kvorum/test-support/core/values';
import { commit, intentOf, prepare } from '../../features/transactions/commands.ts';
import { listOf, MAIL, marksOf, putRecord, register } from './index-commands.ts';

const marker = b(MAIL);
const RECORDS = names(19, 'users/');
const ENTRIES = names(1000, MAIL);

function rigOf(shares = 1): Rig {
  const rig = new Rig();
  rig.header = { ...VERSION_3, shares, clusterVersion: 8 };
  return rig;
}

/** The entries are in other groups, so each released one becomes an orphan. */
function withLongLists(expiry?: Expiry): Rig {
  const rig = rigOf();
  rig.runAll([register(), grant(1), ...RECORDS.map((key) => atomic([putRecord(key, ENTRIES, expiry)]))]);
  return rig;
}

const backlogOf = (rig: Rig) => rig.state.machine.indexes.backlog;
const codesOf = (rig: Rig, commands: Command[]) => rig.runAll(commands).map(({ code }) => code);

describe('rule 6: a log entry releases a bounded number of entries', () => {
  it.each([
    ['the end of a lease', leased(1), (rig: Rig) => rig.run(revoke(1))],
    ['a fence', leased(1), (rig: Rig) => rig.run(fence())],
    ['a transaction', undefined, (rig: Rig) => rig.run(atomic(RECORDS.map(step.delete)))],
    ['an intent', undefined, (rig: Rig) => rig.run(commit(intentOf(rig.run(prepare(RECORDS.map(step.delete))))))],
  ])('in %s, and leaves the other lists to the covers of marked records', (_, expiry, end) => {
    const rig = withLongLists(expiry);
    end(rig);
    expect([backlogOf(rig).orphans, marksOf(rig)]).toEqual([17_000, RECORDS.slice(17)]);
    rig.run(atomic(marksOf(rig).map((key) => ({ type: 'cover', key: b(key), marker, entries: [] }))));
    expect([backlogOf(rig), listOf(rig, RECORDS[18])]).toEqual([{ marks: 0, orphans: 19_000 }, []]);
  });

  it('in an expiry', () => {
    const rig = withLongLists(ttl(10));
    rig.tick(10);
    expect(backlogOf(rig).orphans).toBeLessThanOrEqual(17_000);
  });

  it('in covering puts, whose records keep the old entries beside the new ones', () => {
    const rig = withLongLists();
    rig.run(atomic(RECORDS.map((key) => putRecord(key, [`${MAIL}new`]))));
    expect([backlogOf(rig).orphans, marksOf(rig)]).toEqual([17_002, RECORDS.slice(17)]);
    expect(listOf(rig, RECORDS[18])).toEqual([`${MAIL}new`, ...ENTRIES.slice(0, -1)]);
  });

  it('and then refuses the puts and deletes that concern an index, but no others', () => {
    const codes = codesOf(withLongLists(), [...RECORDS.map(remove), put('users/new', '1'), put('plain', '1')]);
    expect(codes.slice(16)).toEqual([undefined, 'busy', 'busy', 'busy', undefined]);
  });
});

describe('a registration is refused', () => {
  const countOf = (rig: Rig, markers: string[], principal = 0): number =>
    rig
      .runAll(
        markers.map((each) => register(each)),
        principal,
      )
      .filter(({ state }) => state).length;
  const markersOf = (bucket: string) => names(100, `${bucket}#index#u`).map((name) => `${name},`);

  it.each([
    ['a', 'a/b'],
    ['a/b', 'a'],
  ])('beyond 128 indexes in the nested buckets %s and %s', (first, second) => {
    const rig = rigOf();
    expect([first, 'ab', second].map((bucket) => countOf(rig, markersOf(bucket)))).toEqual([100, 100, 28]);
  });

  it('to a token that would leave the others too little, until it has dropped some', () => {
    const rig = rigOf(128);
    const bucketsOf = (principal: number) => names(500, `${principal}`).map((name) => `${name}#index#ua,`);
    expect([1, 2, 3].map((principal) => countOf(rig.reopen(), bucketsOf(principal), principal))).toEqual([371, 93, 23]);
    expect(countOf(rig.reopen(), bucketsOf(4), 1)).toBe(0);
    rig.runAll(bucketsOf(1).map((each) => ({ type: 'index-unregister', key: b(each) })));
    while (rig.state.machine.indexes.hasEnded) rig.run({ type: 'index-clean', key: NO_KEY });
    expect(countOf(rig, bucketsOf(4), 1)).toBe(284);
  });
});
