import { defaultSettings } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { execute, GROUP, Replica, step } from '@kvorum/test-support/core/rig';
import { put, text } from '@kvorum/test-support/core/values';
import { ReadScheduler } from '../../../../src/core/scheduling/read-scheduler.ts';
import { Exports } from '../../../../src/core/features/exports/exports.ts';
import { ColdStorage } from '../../cold-storage.ts';
import { commit, prepare } from '../transactions/commands.ts';
import { LoneGroups } from '../transactions/lone-groups.ts';

function coldExport() {
  const storage = new ColdStorage();
  const replica = new Replica(storage);
  replica.apply([execute([put('a', '1'), put('b', '2')])]);
  storage.write(GROUP, replica.state.startFlush().records);
  storage.evictAll();
  const served = { node: 1, ballot: 1, revision: 2 };
  const clock = { defer: (turn) => turn(), monotonicMs: () => 0 };
  const host = {
    readScheduler: new ReadScheduler(clock, storage, defaultSettings),
    clock,
    stateStorage: storage,
    settings: defaultSettings,
    applyListeners: new Set(),
    readOwnReplica: (_, waiter) => waiter.reply({ type: 'page', entries: [], count: 0, next: undefined, served }),
    flusher: { flushAll: (done) => done() },
    logStorage: { isFull: false },
    replicas: new Map([
      [
        GROUP,
        {
          hasState: true,
          applied: { splits: 0, logMs: 0, entryOf: (record) => replica.state.machine.entryOf(record) },
        },
      ],
    ]),
  };
  const exports = new Exports(host);
  const replies: string[] = [];
  const take = (body) => void replies.push(body.entries?.map(({ key }) => text(key)).join() ?? body.type);
  const responder = { reply: take, push: take, credit: 10, isAbandoned: () => false, onCredit: () => undefined };
  exports.start({ group: GROUP, splits: 0 }, responder);
  return { storage, exports, replies, responder, host };
}

describe('an export from a slow disk', () => {
  it('goes on when its page is loaded, and does not count as idle meanwhile', () => {
    const { storage, exports, replies } = coldExport();
    for (let round = 0; round <= defaultSettings.timings.exportIdleRoundsMax; round += 1) exports.onHeartbeatRound();
    expect([replies, storage.loading]).toEqual([[], ['a', 'b']]);
    storage.load();
    expect([replies, storage.openViews]).toEqual([['a,b', 'revision'], 0]);
  });

  it('releases its view if its client has left during a load', () => {
    const { storage, replies, responder } = coldExport();
    responder.isAbandoned = () => true;
    storage.load();
    expect([replies, storage.openViews]).toEqual([[], 0]);
  });
});

it('admits the export of a token below its share when another token holds all export slots', () => {
  const { exports, responder } = coldExport();
  const refused: string[] = [];
  for (const token of [...'a'.repeat(defaultSettings.limits.exportsMax), 'b', 'a']) {
    const account = unlistedAccount([token], () => refused.push(token));
    exports.start({ group: GROUP, splits: 0 }, { ...responder }, account);
  }
  expect(refused).toEqual(['a', 'a']);
});

it('waits 20 s for a large transaction, and takes no view between two of its parts', () => {
  const { storage, exports, replies, responder, host } = coldExport();
  storage.load();
  const groups = new LoneGroups();
  const flushes: (() => void)[] = [];
  host.replicas.get(GROUP).applied.coordination = groups.replica(1).applied.coordination;
  host.flusher.flushAll = (done) => flushes.push(done);
  const plant = (key) => groups.plant(1, prepare([step.put(key, 'v')], [], { kind: 'part' }));
  const finish = (part) => {
    groups.send(1, commit(part));
    for (const listener of host.applyListeners) listener.onApplied(GROUP);
  };
  replies.length = 0;
  exports.start({ group: GROUP, splits: 0 }, responder);
  const [first, second] = ['x', 'y'].map(plant);
  finish(first);
  flushes.pop()?.();
  for (let round = 0; round < 200; round += 1) exports.onHeartbeatRound();
  expect([flushes, replies]).toEqual([[], []]);
  finish(second);
  flushes.pop()?.();
  expect(replies).toEqual(['a,b', 'revision']);
});

it('refuses to export a group whose protocol keeps its keys outside the applied state', () => {
  const { exports, replies, responder, host } = coldExport();
  host.replicas.get(GROUP).hasState = false;
  exports.start({ group: GROUP, splits: 0 }, responder);
  expect(replies).toEqual(['refused']);
});
