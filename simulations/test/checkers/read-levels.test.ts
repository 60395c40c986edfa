/** The checker of read levels must reject what each level forbids, and accept what it allows. */
import { describe, expect, it } from 'vitest';
import { sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import type { LevelRead, LevelWrite } from '../../src/checkers/index.ts';
import { checkLevels } from '../../src/checkers/index.ts';
import type { Draw } from './random-history.ts';
import { drawFrom } from './random-history.ts';

const key = 'k';

function write(
  client: number,
  version: number | undefined,
  value: string | undefined,
  [invokedMs, returnedMs]: readonly [number, number],
): LevelWrite {
  return { kind: 'write', client, group: 1, key, version, value, invokedMs, returnedMs };
}

function read(
  client: number,
  level: LevelRead['level'],
  [version, value]: readonly [number, string | undefined],
  invokedMs: number,
  ageMsMax = 0,
): LevelRead {
  const returnedMs = invokedMs + 1;
  return {
    ...{ kind: 'read', client, group: 1, key, level, ageMsMax, version, value, invokedMs, returnedMs },
    revision: version,
  };
}

/** A read that finds the key absent at this revision. */
function absent(client: number, level: LevelRead['level'], revision: number, invokedMs: number): LevelRead {
  return { ...read(client, level, [0, undefined], invokedMs), revision };
}

const one = write(1, 3, 'one', [0, 10]);
const two = write(1, 5, 'two', [20, 30]);
const gone = write(1, 7, undefined, [40, 50]);

const complaints = (...calls: (LevelRead | LevelWrite)[]): readonly string[] => checkLevels(calls).complaints;

describe('a read of an older write', () => {
  const old = [3, 'one'] as const;
  it.each([
    ['linearizable, before the next is acknowledged', read(2, 'linearizable', old, 29), true],
    ['linearizable, after it', read(2, 'linearizable', old, 31), false],
    ['bounded, within its age', read(2, 'bounded', old, 130, 100), true],
    ['bounded, beyond it', read(2, 'bounded', old, 131, 100), false],
    ['in a session that has not seen the next', read(2, 'session', old, 1000), true],
    ['in the session that wrote the next', read(1, 'session', old, 1000), false],
    ['eventual, by whoever wrote the next', read(1, 'eventual', old, 1000), true],
  ])('%s', (_, call, isAllowed) => {
    expect(complaints(one, two, call)).toHaveLength(isAllowed ? 0 : 1);
  });

  it('is refused to a session that has read the next', () => {
    const [newer, older] = [read(2, 'eventual', [5, 'two'], 60), read(2, 'session', old, 70)];
    expect(complaints(one, two, newer, older)).toHaveLength(1);
    expect(complaints(one, two, older, newer)).toEqual([]);
  });

  it('is refused to a session that has seen it deleted', () => {
    const [last, none] = [read(2, 'session', [5, 'two'], 60), absent(2, 'session', 7, 61)];
    expect(complaints(one, two, gone, last, none)).toEqual([]);
    expect(complaints(one, two, gone, last, none, read(2, 'session', [5, 'two'], 62))).toHaveLength(1);
    // The read may have seen another delete, whose version is unknown.
    const unknown = write(3, undefined, undefined, [31, Infinity]);
    expect(complaints(one, two, gone, unknown, last, none, read(2, 'session', [5, 'two'], 62))).toEqual([]);
  });
});

it('a linearizable read must not return an older value than an earlier linearizable read', () => {
  const lost = write(1, undefined, 'lost', [0, Infinity]);
  const [newer, older] = [read(2, 'linearizable', [4, 'lost'], 20), read(3, 'linearizable', [3, 'one'], 30)];
  expect(complaints(one, lost, newer, older)).toHaveLength(1);
  expect(complaints(one, lost, { ...newer, invokedMs: 30, returnedMs: 40 }, older)).toEqual([]);
  expect(complaints(one, lost, newer, { ...older, level: 'eventual' })).toEqual([]);
});

describe('an absent key', () => {
  it('is a valid result only before the first write completes or after a delete', () => {
    expect(complaints(one, absent(2, 'linearizable', 0, 9))).toEqual([]);
    expect(complaints(one, absent(2, 'linearizable', 0, 11))).toHaveLength(1);
    expect(complaints(one, two, gone, absent(2, 'linearizable', 7, 60))).toEqual([]);
  });
});

it('a read must reflect every write up to the revision that it reports', () => {
  const at = (revision: number, ...saw: Parameters<typeof read>): LevelRead => ({ ...read(...saw), revision });
  expect(complaints(one, two, at(4, 2, 'eventual', [3, 'one'], 60))).toEqual([]);
  expect(complaints(one, two, at(5, 2, 'eventual', [3, 'one'], 60))).toHaveLength(1);
  expect(complaints(one, two, gone, at(6, 2, 'eventual', [0, undefined], 60))).toHaveLength(1);
  expect(complaints(one, two, gone, at(7, 2, 'eventual', [0, undefined], 60))).toEqual([]);
  const unknown = write(3, undefined, undefined, [31, Infinity]);
  expect(complaints(one, two, unknown, at(6, 2, 'eventual', [0, undefined], 60))).toEqual([]);
});

it('a read is rejected if its value was never written or has the wrong version', () => {
  expect(complaints(one, read(2, 'eventual', [4, 'four'], 20))).toHaveLength(1);
  expect(complaints(one, read(2, 'eventual', [4, 'one'], 20))).toHaveLength(1);
  expect(complaints(write(1, undefined, 'lost', [0, Infinity]), read(2, 'eventual', [4, 'lost'], 20))).toEqual([]);
});

it('stale reads are counted per consistency level', () => {
  const { stale } = checkLevels([one, two, read(2, 'eventual', [3, 'one'], 40), read(2, 'session', [5, 'two'], 40)]);
  expect(stale).toEqual({ linearizable: 0, bounded: 0, sequential: 0, causal: 0, session: 0, eventual: 1 });
});

const chosen = sampleOf(seedsUpTo(50_000), 10);
const HISTORIES = chosen.length;
const judged = ['linearizable', 'bounded', 'session', 'eventual'] as const;
const AGE_MS = 3;

/**
 * A random history on two keys of one group, in which each client makes one call at a time. Some writes are deletes,
 * and some have an unknown outcome. A read may see any write that has begun, or no value, and versions need not follow
 * real time.
 */
function randomCalls(draw: Draw): (LevelRead | LevelWrite)[] {
  const free = [0, 0, 0];
  const versions = [1, 2, 3, 4, 5, 6, 7];
  const written: { readonly key: string; readonly version: number; readonly invokedMs: number }[] = [];
  return Array.from({ length: 3 + draw(4) }, () => {
    const client = draw(2);
    const invokedMs = (free[client] ?? 0) + draw(4);
    const returnedMs = (free[client] = invokedMs + 1 + draw(4));
    const ofCall = { client, group: 1, key: draw(1) === 0 ? 'x' : 'y', invokedMs, returnedMs };
    if (draw(1) === 0) {
      const [version = 0] = versions.splice(draw(versions.length - 1), 1);
      if (draw(4) === 0) return { ...ofCall, kind: 'write', version, value: undefined };
      written.push({ ...ofCall, version });
      const write = { ...ofCall, kind: 'write', version, value: `v${version}` } as const;
      return draw(4) === 0 ? { ...write, version: undefined, returnedMs: Infinity } : write;
    }
    const begun = written.filter((one) => one.key === ofCall.key && one.invokedMs <= returnedMs);
    const { version = 0 } = begun[draw(begun.length)] ?? {};
    const value = version === 0 ? undefined : `v${version}`;
    const level = judged[draw(judged.length - 1)] ?? 'eventual';
    const revision = draw(1) === 0 ? version : version + draw(7 - version);
    return { ...ofCall, kind: 'read', level, version, value, revision, ageMsMax: AGE_MS };
  });
}

/**
 * Checks each read by the definitions: it must match the state at its revision, and miss no write that its level
 * requires.
 */
function isKept(calls: readonly (LevelRead | LevelWrite)[]): boolean {
  // A write of unknown outcome counts once a read has seen it.
  const writes = calls.flatMap((call) => {
    if (call.kind === 'read') return [];
    const seen = calls.find(({ kind, value }) => kind === 'read' && value !== undefined && value === call.value);
    const version = call.version ?? seen?.version;
    return version === undefined ? [] : [{ ...call, version }];
  });
  const stateOf = ({ key, revision }: LevelRead): LevelWrite | undefined =>
    writes
      .filter((write) => write.key === key && write.version <= revision)
      .sort((a, b) => a.version - b.version)
      .at(-1);
  const shownBy = (call: LevelRead | LevelWrite): number =>
    (call.kind === 'read' ? stateOf(call)?.version : call.version) ?? 0;
  return calls.every((read, place) => {
    if (read.kind === 'write') return true;
    const state = stateOf(read);
    if (state?.value !== read.value) return false;
    const version = state?.version ?? 0;
    const seen = calls.slice(0, place).filter(({ client }) => client === read.client);
    const floor = Math.max(0, ...seen.map(shownBy));
    const later = writes.filter((write) => write.key === read.key && write.version > version);
    if (read.level === 'session') return later.every((write) => write.version > floor);
    if (read.level === 'eventual') return true;
    const lateMs = read.invokedMs - (read.level === 'bounded' ? AGE_MS : 0);
    const isLate = later.some(({ returnedMs }) => returnedMs < lateMs);
    const isInverted = calls.some(
      (other) =>
        other.kind === 'read' &&
        other.level === 'linearizable' &&
        other.key === read.key &&
        other.returnedMs < read.invokedMs &&
        shownBy(other) > version,
    );
    return !isLate && !(isInverted && read.level === 'linearizable');
  });
}

it(`agrees with the plain definitions on ${HISTORIES} small histories`, () => {
  const draw = drawFrom(11);
  let kept = 0;
  for (let n = 0; n < HISTORIES; n += 1) {
    const calls = randomCalls(draw);
    const isSound = complaints(...calls).length === 0;
    if (isSound !== isKept(calls)) expect({ calls, isSound }).toEqual({ calls, isSound: !isSound });
    if (isSound) kept += 1;
  }
  // Both verdicts are frequent.
  expect(kept).toBeGreaterThan(HISTORIES / 10);
  expect(kept).toBeLessThan((HISTORIES * 9) / 10);
});
