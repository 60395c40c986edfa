import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { checkHistory, sessionComplaints, type Call } from '../../src/checkers/index.ts';
import { brokenSessions } from './broken-sessions.ts';
import { cas, casVersion, get, lostGet, put, remove, type Interval } from './calls.ts';
import { drawFrom, falsified, randomHistory } from './random-history.ts';
import { report } from './report.ts';

const at = (start: number, length = 5): Interval => [start, start + length];

const GOOD: Record<string, readonly Call[]> = {
  'nothing at all': [],
  'reads and writes that go on': [
    put(1, at(0), 'a', 1),
    get(1, at(10), 'a', 1),
    get(1, at(20), 'b', 4),
    get(1, at(30), 'b', 4),
    casVersion(1, at(40), 4, 'c', 5),
    cas(1, at(50), 'c', 'd', 6),
    remove(1, at(60), 7),
    get(1, at(70), undefined),
    remove(1, at(80), 7, false),
    cas(1, at(90), undefined, 'e', 8),
  ],
  'what another client sees': [put(1, at(0), 'a', 1), put(1, at(10), 'b', 2), get(2, at(20), 'a', 1)],
  'what a client sees of another key': [put(1, at(0), 'a', 5), { ...put(1, at(10), 'b', 1), key: 'other' }],
  'the client before it had a new id': [put(1, at(0), 'a', 3), get(2, at(10), 'b', 1)],
  'no value, for another client deleted it': [
    put(1, at(0), 'a', 1),
    get(1, [10, 20], undefined),
    remove(2, [12, 30], 2),
  ],
  'no value, for a delete of unknown outcome': [
    put(1, at(0), 'a', 7),
    remove(2, at(5), 'unknown'),
    get(1, at(10), undefined),
  ],
  'what failed, and what has no known outcome': [
    put(1, at(0), 'a', 'failed'),
    put(1, at(10), 'b', 'unknown'),
    lostGet(1, 20),
    get(1, at(30), undefined),
  ],
  'operations that meet at a tick': [
    { ...put(1, [0, 5], 'a', 1), order: [1, 2] },
    { ...get(1, [5, 9], 'a', 1), order: [3, 4] },
  ],
};

describe('the session guarantees', () => {
  it.each(Object.entries(brokenSessions))('are broken by %s', (_, [complaint, calls]) => {
    const complaints = sessionComplaints(calls);
    expect(complaints[0]).toContain(complaint);
    // A history that breaks a guarantee is not linearizable either, unless the complaint is about a client's
    // overlapping calls.
    if (!complaint.includes('at a time')) expect(checkHistory(calls).verdict).toBe('violation');
  });

  it.each(Object.entries(GOOD))('hold for %s', (_, calls) => {
    expect(sessionComplaints(calls)).toEqual([]);
  });

  it('are broken by two calls of one client whose sequence numbers overlap within a tick', () => {
    const calls: Call[] = [
      { ...put(1, [0, 5], 'a', 1), order: [1, 3] },
      { ...get(1, [5, 9], 'a', 1), order: [2, 4] },
    ];
    expect(sessionComplaints(calls)).toHaveLength(1);
  });

  it('compare each call with the highest version that its client has seen, not the last', () => {
    const reads = [get(1, at(0), 'e', 5), get(1, at(10), 'c', 3), get(1, at(20), 'd', 4)];
    expect(sessionComplaints(reads)).toHaveLength(2);
    const writes = [put(1, at(0), 'e', 5), put(1, at(10), 'c', 3), put(1, at(20), 'd', 4)];
    expect(sessionComplaints(writes)).toHaveLength(2);
  });

  it('list the first complaints and count the others', () => {
    const calls = Array.from({ length: 50 }, (_, n) => put(1, at(10 * n), 'a', 100 - n));
    const complaints = sessionComplaints(calls);
    expect(complaints).toHaveLength(21);
    expect(complaints.at(-1)).toBe('and 29 more like these');
  });
});

describe('histories of a correct key', () => {
  const SEEDS = runsOf(4_000);
  // Use sequence numbers. Without them, a client's operations that meet at one tick are ordered for the session
  // checker, but concurrent for the linearizability checker.
  const shape = { operations: 12, clients: 3, unknownPercent: 8, failedPercent: 8, values: 0, order: true };

  it(`keep all guarantees, ${SEEDS} times`, () => {
    for (let seed = 0; seed < SEEDS; seed++) {
      const calls = randomHistory(drawFrom(seed), { ...shape, order: seed % 2 === 0 });
      const complaints = sessionComplaints(calls);
      if (complaints.length > 0) throw new Error(`seed ${seed}: ${complaints.join('\n')}`);
    }
  });

  it('are never linearizable once a mutation breaks a session guarantee', () => {
    let broken = 0;
    let violated = 0;
    for (let seed = 0; seed < SEEDS; seed++) {
      const draw = drawFrom(seed);
      const calls = falsified(draw, randomHistory(draw, shape));
      const complaints = sessionComplaints(calls);
      const isViolation = checkHistory(calls).verdict === 'violation';
      if (isViolation) violated++;
      if (complaints.length === 0 || complaints.some((complaint) => complaint.includes('at a time'))) continue;
      broken++;
      if (!isViolation) throw new Error(`seed ${seed}: ${complaints.join('\n')}`);
    }
    report(`of ${SEEDS} histories with one change, ${violated} are violations and ${broken} break a session guarantee`);
    expect(broken).toBeGreaterThan(SEEDS / 20);
  });
});
