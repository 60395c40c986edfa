/** The state storage of a data directory after many deletes: exports, snapshot transfers and disk space. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { ReplyBody } from '@kvorum/common';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ManualClock, MemoryStateStorage, untilCalled } from '@kvorum/testing';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { b, text } from '@kvorum/test-support/core/values';
import type { OwnState } from '../../src/adapters/storage/databases.ts';
import { openState } from '../../src/adapters/storage/databases.ts';
import { optionsForPeople } from '../../src/adapters/storage/inspection.ts';
import { RECLAIM_INTERVAL_MS } from '../../src/adapters/storage/lsm-tree/reclaimer.ts';
import type { AppliedState, PeerMessage, StateInstall, StateRecord } from '../../src/core/index.ts';
import { spansOf } from '../../src/core/index.ts';
import { SnapshotReceiver } from '../../src/core/hosting/transfer/snapshot-receiver.ts';
import { SnapshotSender } from '../../src/core/hosting/transfer/snapshot-sender.ts';
import { ReadScheduler } from '../../src/core/scheduling/read-scheduler.ts';
import { Exports } from '../../src/core/features/exports/exports.ts';
import { installedRecord } from '../../src/core/state/group-state.ts';
import { keyOf, KIB, MIB, numbers } from './lsm-tree/counted-tree.ts';

const GROUP = 1;
const all = numbers(0, 2000);
const live = [700, 1400];
const liveNames = live.map((key) => text(keyOf(key)));
const proof = b('proof');

const applied: AppliedState = {
  revision: 0,
  query: () => ({ type: 'value', found: undefined }),
  isBehind: false,
  hasUnflushed: false,
  unflushedBytes: 0,
  storedIndex: () => 10,
  startFlush: () => undefined,
  isBeingReplaced: false,
  snapshotProof: () => proof,
  entryOf: ({ key, value }) => ({ key, version: 1, value }),
  checkSnapshotRecord: () => undefined,
  canInstall: () => true,
  beginReplacement: () => true,
};

let directory: string;
let state: OwnState;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-deletes-'));
  state = await openState(directory, optionsForPeople(false));
});

afterEach(async () => {
  await state.close();
  vi.useRealTimers();
  rmSync(directory, { recursive: true });
});

function recordsOf(keys: readonly number[], value: Uint8Array | undefined): StateRecord[] {
  return keys.map((key) => ({ key: keyOf(key), value }));
}

function commit(records: readonly StateRecord[]): Promise<void> {
  return untilCalled((done) => state.commit([{ group: GROUP, records: spansOf(records) }], done));
}

describe('with 8 MiB of deleted values around two keys', () => {
  beforeEach(async () => {
    await commit(recordsOf(all, new Uint8Array(4 * KIB)));
    const deleted = all.filter((key) => !live.includes(key));
    await commit(recordsOf(deleted, undefined));
  });

  it('an export takes many turns, and sends a page in each', () => {
    const turns: (() => void)[] = [];
    const replies: ReplyBody[] = [];
    const served = { node: 1, ballot: 1, revision: 0 };
    const readScheduler = new ReadScheduler(new ManualClock(), state, defaultSettings);
    const exports = new Exports({
      stateStorage: state,
      clock: { defer: (turn) => void turns.push(turn) },
      settings: defaultSettings,
      applyListeners: new Set(),
      readScheduler,
      readOwnReplica: (_, waiter) => waiter.reply({ type: 'page', entries: [], count: 0, next: undefined, served }),
      flusher: { flushAll: (done) => done() },
      logStorage: { isFull: false },
      replicas: new Map([[GROUP, { hasState: true, applied: { ...applied, splits: 0 } }]]),
    });
    const take = (body: ReplyBody): void => void replies.push(body);
    exports.start(
      { group: GROUP, splits: 0 },
      { reply: take, push: take, credit: MIB, isAbandoned: () => false, onCredit: () => undefined },
    );
    for (const turn of turns) {
      readScheduler.endTurn();
      turn();
    }
    expect(turns.length).toBeGreaterThanOrEqual(8);
    expect(replies.map(({ type }) => type)).toEqual([...turns.map(() => 'page'), 'revision']);
    const entries = replies.flatMap((reply) => (reply.type === 'page' ? reply.entries : []));
    expect(entries.map(({ key }) => text(key))).toEqual(liveNames);
  });

  it.each([Infinity, 1, 2, 3, 4, 5, 6])(
    'a snapshot takes many parts and is exact, with a new sender after %d',
    (lostAfter) => {
      const clock = new ManualClock();
      const received = new MemoryStateStorage();
      received.commits.immediate = true;
      const messages: PeerMessage[] = [];
      const host = {
        send: (_: number, message: PeerMessage) => void messages.push(message),
        applied: () => applied,
        othersOf: () => [2],
        incarnationOf: () => 1,
        isAlive: () => true,
        isDelayed: () => false,
        onInstalled: () => undefined,
      };
      const metrics = new MetricsRegistry();
      const sender = new SnapshotSender(state, host, defaultSettings, metrics);
      const receiver = new SnapshotReceiver({ clock, stateStorage: received }, host, 1, defaultSettings, metrics);
      receiver.fetch(GROUP, 2, 10);
      let parts = 0;
      for (const message of messages) {
        if (message.type === 'snapshot-request') sender.onRequest(1, message);
        if (message.type !== 'snapshot-part') continue;
        // The peer protocol has no encoding for a tombstone.
        expect(message.records.map(({ value }) => value)).not.toContain(undefined);
        receiver.onPart(2, message);
        clock.advance(100);
        parts += 1;
        if (parts === lostAfter) receiver.onLost(2, { ...message, type: 'snapshot-lost' });
      }
      sender.stop();
      expect(parts).toBeGreaterThanOrEqual(8);
      const [first, ...others] = received.dump(GROUP);
      expect(first).toEqual(installedRecord(proof));
      expect(others.map(({ key }) => text(key))).toEqual(liveNames);
    },
  );

  it('the space is given back after a restart, without any write', async () => {
    await state.close();
    state = await openState(directory, optionsForPeople(false));
    await idleUntilBelow(MIB);
    expect(live.map((key) => state.get(GROUP, keyOf(key))?.length)).toEqual([4 * KIB, 4 * KIB]);
  });
});

describe('an install', () => {
  async function begin(keys: readonly number[]): Promise<StateInstall> {
    const install = state.install(GROUP);
    await untilCalled((done) => install.add(recordsOf(keys, new Uint8Array(4 * KIB)), done));
    return install;
  }

  it('gives back the space of the state that it replaced', async () => {
    await commit(recordsOf(all, new Uint8Array(4 * KIB)));
    const install = await begin(live);
    await untilCalled((done) => install.finish(done));
    await idleUntilBelow(MIB);
    expect(state.get(GROUP, keyOf(700))).toHaveLength(4 * KIB);
  });

  it('gives back its own space when it is aborted, and cannot be finished then', async () => {
    await commit(recordsOf([1], b('old')));
    const install = await begin(all);
    install.abort();
    await idleUntilBelow(MIB);
    await untilCalled((done) => install.finish(done));
    expect(text(state.get(GROUP, keyOf(1)) ?? b(''))).toBe('old');
  });

  it('keeps its records through a compaction', async () => {
    const install = await begin(live);
    await commit(recordsOf(all, new Uint8Array(4 * KIB)));
    await commit(recordsOf(all, undefined));
    await idleUntilBelow(MIB);
    await untilCalled((done) => install.finish(done));
    expect(state.get(GROUP, keyOf(700))).toHaveLength(4 * KIB);
  });
});

async function idleUntilBelow(bytes: number): Promise<void> {
  const files = path.join(directory, 'state');
  const sizeOf = (name: string): number => statSync(path.join(files, name), { throwIfNoEntry: false })?.size ?? 0;
  const check = (): void => {
    vi.advanceTimersByTime(RECLAIM_INTERVAL_MS);
    expect(readdirSync(files).reduce((sum, name) => sum + sizeOf(name), 0)).toBeLessThan(bytes);
  };
  await vi.waitFor(check, 60_000);
}
