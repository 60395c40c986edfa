/** Which states of members no order of commands leads to. */
import type { ErrorCode, GroupLayout, PageEntry, Version } from '@kvorum/common';
import { decodeUtf8, encodeUtf8 } from '@kvorum/common';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SystemClock } from '../src/adapters/system-clock.ts';
import { verifyGroups } from '../src/backup/verify.ts';
import type { ClientCore } from '../src/core/index.ts';
import { defaultClientTimings } from '../src/core/index.ts';

/** Keys with version and value. */
type Entries = Readonly<Record<string, readonly [Version, string, Pick<PageEntry, 'expiresInMs' | 'lease'>?]>>;

interface State {
  readonly revision: Version;
  readonly entries: Entries;
}

const settings = {
  clock: new SystemClock(),
  timings: defaultClientTimings,
  timeoutMs: 1000,
  signal: undefined,
  onProgress: () => undefined,
};

/** A page for each key. */
function coreOf(states: readonly State[]): ClientCore {
  const core: Pick<ClientCore, 'export'> = {
    export(_group, _credit, onPage, done, member = 1) {
      const { revision, entries } = states[member - 1] as State;
      const served = { node: member, ballot: 1, revision };
      queueMicrotask(() => {
        for (const [key, [version, value, expiry]] of Object.entries(entries)) {
          const page = [{ key: encodeUtf8(key), version, value: encodeUtf8(value), ...expiry }];
          onPage({ type: 'page', entries: page, count: 1, next: undefined, served }, 10);
        }
        done({ type: 'reply', body: { type: 'revision', served } });
      });
      return { grant: () => undefined, cancel: () => undefined };
    },
  };
  return core as ClientCore;
}

async function differing(...states: State[]): Promise<string[]> {
  const group: GroupLayout = { id: 1, members: states.map((_, place) => place + 1), protocol: 'raft' };
  const { differences } = await verifyGroups(coreOf(states), [group], settings);
  return differences.map(({ key, versions }) => `${decodeUtf8(key)}: ${[...versions.values()].join(' ')}`);
}

const all: Entries = { a: [3, 'x'], b: [5, 'y'], c: [9, 'z'] };

it('verify rejects as cancelled if its signal is already aborted', async () => {
  const group: GroupLayout = { id: 1, members: [1], protocol: 'raft' };
  const cancelled = { ...settings, signal: AbortSignal.abort() };
  const verification = verifyGroups(coreOf([{ revision: 9, entries: all }]), [group], cancelled);
  await expect(verification).rejects.toMatchObject({ code: 'cancelled' });
});

it.each<[what: string, other: State, found: string[]]>([
  ['the same', { revision: 9, entries: all }, []],
  ['one that has not come as far', { revision: 8, entries: { a: [3, 'x'], b: [5, 'y'] } }, []],
  ['one that is ahead, and deleted and changed keys', { revision: 12, entries: { b: [5, 'y'], c: [11, 'new'] } }, []],
  ['one that lacks a key', { revision: 9, entries: { a: [3, 'x'], c: [9, 'z'] } }, ['b: 5 0']],
  ['one that lacks one, and has not come as far', { revision: 8, entries: { a: [3, 'x'] } }, ['b: 5 0']],
  ['one that has more', { revision: 9, entries: { ...all, d: [4, 'w'] } }, ['d: 0 4']],
  ['one with another value', { revision: 9, entries: { ...all, b: [5, 'Y'] } }, ['b: 5 5']],
  ['one with a TTL more', { revision: 9, entries: { ...all, b: [5, 'y', { expiresInMs: 0 }] } }, ['b: 5 5']],
  ['one with a lease more', { revision: 9, entries: { ...all, b: [5, 'y', { lease: 1024 }] } }, ['b: 5 5']],
  ['one that is ahead, and touched a key', { revision: 10, entries: { ...all, b: [5, 'y', { expiresInMs: 7 }] } }, []],
  ['one with an older value', { revision: 12, entries: { ...all, c: [7, 'old'] } }, ['c: 9 7']],
])('verify reports only differences that lag cannot explain, if the other replica is %s', async (_, other, found) => {
  expect(await differing({ revision: 9, entries: all }, other)).toEqual(found);
  expect(await differing(other, { revision: 9, entries: all })).toEqual(
    found.map((line) => line.replace(/(\d+) (\d+)$/, '$2 $1')),
  );
});

describe('a member that fails', () => {
  const groups = [1, 2].map((id): GroupLayout => ({ id, members: [1, 2], protocol: 'raft' }));
  const impatient = { ...settings, timings: { ...defaultClientTimings, backupPauseMsMax: 0 } };

  /** Member 2 lacks a key, and in group 2 its first exports end with this code instead of their revision. */
  function failing(times: number, code: ErrorCode): ClientCore {
    const healthy = coreOf([
      { revision: 9, entries: all },
      { revision: 9, entries: { b: [5, 'y'], c: [9, 'z'] } },
    ]);
    const refusal = { type: 'refused', code, message: 'not now', leader: 0, epoch: 0 } as const;
    let left = times;
    const core: Pick<ClientCore, 'export'> = {
      export(address, credit, onPage, done, member) {
        const fails = address.group === 2 && member === 2 && left-- > 0;
        return healthy.export(
          address,
          credit,
          onPage,
          fails ? () => done({ type: 'reply', body: refusal }) : done,
          member,
        );
      },
    };
    return core as ClientCore;
  }

  it('is asked again, and nothing counts twice', async () => {
    const verification = await verifyGroups(failing(3, 'busy'), groups, impatient);
    expect(verification).toMatchObject({ keys: 6, differing: 2, differences: [{ group: 1 }, { group: 2 }] });
  });

  it.each([
    [Infinity, 'unavailable'],
    [1, 'unsupported'],
  ] as const)('%d times with %s makes verify reject with the name of that member', async (times, code) => {
    await expect(verifyGroups(failing(times, code), groups, impatient)).rejects.toThrow('cannot verify n2');
  });
});

it('waits for pages with a timeout beyond 2^31 ms, and skips empty ones', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const served = { node: 1, ballot: 1, revision: 9 };
  const core: Pick<ClientCore, 'export'> = {
    export(_group, _credit, onPage, done) {
      setTimeout(() => onPage({ type: 'page', entries: [], count: 0, next: undefined, served }, 10), 60_000);
      setTimeout(() => done({ type: 'reply', body: { type: 'revision', served } }), 120_000);
      return { grant: () => undefined, cancel: () => undefined };
    },
  };
  const once = { ...settings, timeoutMs: 2 ** 31, timings: { ...defaultClientTimings, backupAttemptsMax: 1 } };
  const verification = verifyGroups(core as ClientCore, [{ id: 1, members: [1], protocol: 'raft' }], once);
  await vi.advanceTimersByTimeAsync(120_000);
  expect(await verification).toMatchObject({ keys: 0, differing: 0 });
});
