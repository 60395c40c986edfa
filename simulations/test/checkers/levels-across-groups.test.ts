/**
 * Causal and sequential reads: the litmus tests of memory models, and many small histories against the plain
 * definitions.
 */
import { describe, expect, it } from 'vitest';
import { sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import type { LevelRead, LevelWrite } from '../../src/checkers/index.ts';
import * as checkers from '../../src/checkers/index.ts';
import type { Draw } from './random-history.ts';
import { drawFrom } from './random-history.ts';

type Call = LevelRead | LevelWrite;

const checkCausal = (calls: readonly Call[]) => checkers.checkCausal(checkers.placed(calls));
const checkSequential = (calls: readonly Call[]) => checkers.checkSequential(checkers.placed(calls));

const chosen = sampleOf(seedsUpTo(50_000), 10);
const HISTORIES = chosen.length;
const groups: Readonly<Record<string, number>> = { x: 1, y: 2 };

/** One call after another; `version` 0 is the absent key. */
function call(at: number, client: number, kind: Call['kind'], key: string, version: number): Call {
  const value = version === 0 ? undefined : `${key}${version}`;
  const common = { client, group: groups[key] ?? 1, key, version, value, invokedMs: at, returnedMs: at + 0.5 };
  return kind === 'write'
    ? { ...common, kind }
    : { ...common, kind, level: 'sequential', ageMsMax: 0, revision: version };
}

/** Such as "1 writes x 1": client, what it does, key, version. */
function history(...lines: readonly string[]): Call[] {
  return lines.map((line, at) => {
    const [client, verb, key = '', version] = line.split(' ');
    return call(at, Number(client), verb === 'writes' ? 'write' : 'read', key, Number(version));
  });
}

const asCausal = (calls: readonly Call[]): Call[] =>
  calls.map((entry) => (entry.kind === 'read' ? { ...entry, level: 'causal' } : entry));

describe('litmus tests', () => {
  it.each([
    ['store buffering', ['1 writes x 1', '2 writes y 1', '1 reads y 0', '2 reads x 0'], true, false],
    ['message passing', ['1 writes x 1', '1 writes y 1', '2 reads y 1', '2 reads x 0'], false, false],
    [
      'independent reads of independent writes',
      ['1 writes x 1', '2 writes y 1', '3 reads x 1', '3 reads y 0', '4 reads y 1', '4 reads x 0'],
      true,
      false,
    ],
    [
      'write-to-read causality',
      ['1 writes x 1', '2 reads x 1', '2 writes y 1', '3 reads y 1', '3 reads x 0'],
      false,
      false,
    ],
    ['coherence', ['1 writes x 1', '2 writes x 2', '3 reads x 2', '3 reads x 1'], false, false],
    ['its own write', ['1 writes x 1', '1 reads x 0'], false, false],
    ['old reads by somebody else', ['1 writes x 1', '1 writes x 2', '2 reads x 0', '2 reads x 1'], true, true],
  ])('%s', (_, lines, isCausal, isSequential) => {
    const calls = history(...lines);
    expect(checkSequential(calls).length === 0).toBe(isSequential);
    expect(checkCausal(asCausal(calls)).length === 0).toBe(isCausal);
  });
});

it('names the calls that cannot be ordered', () => {
  const [complaint] = checkSequential(history('1 writes x 1', '2 writes y 1', '1 reads y 0', '2 reads x 0'));
  for (const part of ['the write of x by client 1', 'read of y by client 1', 'the write of y by client 2'])
    expect(complaint).toContain(part);
});

it('leaves out writes of unknown outcome that nobody has seen, and places those that somebody has', () => {
  const lost: Call = { ...call(0, 1, 'write', 'x', 1), kind: 'write', version: undefined, returnedMs: Infinity };
  const [before, after] = [call(5, 1, 'read', 'x', 0), call(6, 2, 'read', 'x', 1)];
  expect(checkSequential([lost, before])).toEqual([]);
  // The write may take effect after its client has given up.
  expect(checkSequential([lost, before, after])).toEqual([]);
  expect(checkSequential([lost, after, call(7, 2, 'read', 'x', 0)])).toHaveLength(1);
  expect(checkCausal(asCausal([lost, after, call(7, 2, 'read', 'x', 0)]))).toHaveLength(1);
});

const levels = ['sequential', 'causal', 'eventual'] as const;

/**
 * A random history in which each client makes one call at a time. A read may see any write that has begun, and a key's
 * versions need not follow real time. Some writes have an unknown outcome, but every call has its true version here. In
 * half of the histories all reads are sequential.
 */
function randomCalls(draw: Draw): Call[] {
  const isMixed = draw(1) === 0;
  const free = [0, 0, 0];
  const versions: Readonly<Record<string, number[]>> = { x: [1, 2, 3], y: [1, 2, 3] };
  const written: Call[] = [];
  return Array.from({ length: 3 + draw(4) }, () => {
    const key = draw(1) === 0 ? 'x' : 'y';
    const client = draw(2);
    const invokedMs = (free[client] ?? 0) + draw(3);
    const returnedMs = (free[client] = invokedMs + 1 + draw(3));
    const left = versions[key] ?? [];
    const [version] = draw(1) === 0 ? left.splice(draw(Math.max(0, left.length - 1)), 1) : [];
    if (version === undefined) {
      const seen = written.filter((write) => write.key === key && write.invokedMs < returnedMs);
      const of = seen[draw(seen.length)]?.version ?? 0;
      const read = { ...call(0, client, 'read', key, of), invokedMs, returnedMs };
      return isMixed ? ({ ...read, level: levels[draw(levels.length - 1)] } as LevelRead) : read;
    }
    const isAnswered = draw(4) > 0;
    const write = {
      ...call(0, client, 'write', key, version),
      invokedMs,
      returnedMs: isAnswered ? returnedMs : Infinity,
    };
    written.push(write);
    return write;
  });
}

/** The history as a checker gets it: some writes are deletes, and a write of unknown outcome has no version. */
function asTold(calls: readonly Call[], isDelete: (key: string, version: number) => boolean): Call[] {
  return calls.map((each) => {
    const { key, version = 0, returnedMs } = each;
    if (version === 0) return each;
    if (returnedMs === Infinity) return { ...each, version: undefined } as LevelWrite;
    if (!isDelete(key, version)) return each;
    return each.kind === 'read' ? { ...each, version: 0, value: undefined } : { ...each, value: undefined };
  });
}

/** Tries every order of the writes and sequential reads that respects each client's own order. */
function hasOrder(calls: readonly Call[], latest: Readonly<Record<string, number>> = { x: 0, y: 0 }): boolean {
  if (calls.length === 0) return true;
  return calls.some((next, place) => {
    if (calls.slice(0, place).some((earlier) => isFollowedBy(earlier, next))) return false;
    const { key, version = 0, kind } = next;
    const now = latest[key] ?? 0;
    if (kind === 'read' ? version !== now : version < now) return false;
    return hasOrder(calls.toSpliced(place, 1), { ...latest, [key]: version });
  });
}

/**
 * Whether `earlier` precedes a later call of the same client. A write of unknown outcome may take effect at any later
 * time.
 */
const isFollowedBy = (earlier: Call, { client }: Call): boolean =>
  earlier.client === client && earlier.returnedMs !== Infinity;

/**
 * Whether no read misses a write of its key that causally precedes it, through any chain of a client's own order and
 * reads of others' writes.
 */
function isCausal(calls: readonly Call[]): boolean {
  const causesOf = (last: Call, found = new Set<Call>()): Set<Call> => {
    const direct = calls.filter(
      (each, place) =>
        (place < calls.indexOf(last) && isFollowedBy(each, last)) ||
        (each.kind === 'write' && last.kind === 'read' && each.key === last.key && each.version === last.version),
    );
    for (const cause of direct) if (!found.has(cause)) causesOf(cause, found.add(cause));
    return found;
  };
  return calls.every((read) => {
    if (read.kind === 'write' || read.level === 'eventual') return true;
    return ![...causesOf(read)].some(
      ({ kind, key, version = 0 }) => kind === 'write' && key === read.key && version > read.version,
    );
  });
}

it(`agrees with the plain definitions on ${HISTORIES} small histories`, () => {
  const draw = drawFrom(7);
  const counts = { sequential: 0, causal: 0 };
  for (let n = 0; n < HISTORIES; n += 1) {
    const random = randomCalls(draw);
    const isSeen = ({ key, version }: Call): boolean =>
      random.some((each) => each.kind === 'read' && each.key === key && each.version === version);
    // A write of unknown outcome that no read saw may never have happened.
    const known = random.filter((each) => each.returnedMs !== Infinity || isSeen(each));
    const deleted = random.filter(({ returnedMs }) => returnedMs !== Infinity && draw(4) === 0);
    const calls = asTold(random, (key, version) =>
      deleted.some((each) => each.kind === 'write' && each.key === key && each.version === version),
    );
    const verdicts = {
      sequential: checkSequential(calls).length === 0,
      causal: checkCausal(calls).length === 0,
    };
    const ordered = known.filter((each) => each.kind === 'write' || each.level === 'sequential');
    const expected = { sequential: hasOrder(ordered), causal: isCausal(known) };
    if (verdicts.sequential !== expected.sequential || verdicts.causal !== expected.causal)
      expect({ calls, ...verdicts }).toEqual({ calls, ...expected });
    if (verdicts.sequential) counts.sequential += 1;
    if (verdicts.causal) counts.causal += 1;
  }
  // Both verdicts are frequent, and some histories are causal but not sequential.
  expect(counts.sequential).toBeGreaterThan(HISTORIES / 10);
  expect(counts.causal - counts.sequential).toBeGreaterThan(HISTORIES / 100);
  expect(counts.causal).toBeLessThan((HISTORIES * 9) / 10);
});
