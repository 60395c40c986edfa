/**
 * Inputs that used to stop a node, most of them at every start. Each is built here, so that no seed has to find it
 * again.
 */
import type { Command, GroupRequest, Layout } from '@kvorum/common';
import { DecodeError, encodeCommands, encodeRestoreMarker, encodeUtf8, groupOfKey, Writer } from '@kvorum/common';
import type { ChainMessage } from '@kvorum/consensus';
import { SequencePaxos, ZERO_BALLOT } from '@kvorum/consensus';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { seatOf } from '@kvorum/test-support/core/values';
import { encodeStopSign } from '../../../consensus/src/reconfiguration/stop-sign.ts';
import { encodeBatch, seal, writePeerMessage } from '../../src/core/index.ts';
import { areStorable, canLoad, checkEntry } from '../../src/core/replication/inputs/peer-input.ts';
import { messageCodec } from './samples.ts';

const { MAX_SAFE_INTEGER } = Number;
const [key, empty] = [encodeUtf8('key'), new Uint8Array()];

function entryOf(command: Command): Uint8Array {
  const commands = encodeCommands([{ sequence: 0, command }]);
  const logged = { type: 'execute', session: 0, floor: 0, after: 0, commands } as const;
  return encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [logged] });
}

it.each<[string, number, Uint8Array]>([
  ['an unknown command', 1, Uint8Array.of(0, 0, 1, 77)],
  ['a key that the storage cannot hold', 1, entryOf({ type: 'delete', key: new Uint8Array(2 ** 14) })],
  ['an unreadable restore marker', 1, entryOf({ type: 'cas-version', key: empty, expectedVersion: 0, next: key })],
  [
    'a transaction on a key that the storage cannot hold',
    1,
    entryOf({ type: 'atomic', key, checks: [], operations: [{ type: 'delete', key: new Uint8Array(2 ** 14) }] }),
  ],
  [
    'a deadline that cannot be stored',
    1,
    entryOf({ type: 'lease-grant', key: empty, lease: 1024, ttlMs: MAX_SAFE_INTEGER, remainingMs: MAX_SAFE_INTEGER }),
  ],
  ['a range delete in the metadata group', 0, entryOf({ type: 'delete-range', key: empty, end: undefined })],
  ['an unreadable layout', 0, entryOf({ type: 'put', key: encodeUtf8('layout'), value: key })],
])('rejects a log entry with %s', (_what, group, payload) => {
  expect(() => checkEntry(group, payload)).toThrow(DecodeError);
});

describe('a snapshot', () => {
  const position = (index: number, revision: number) => ({
    key: encodeUtf8('m'),
    value: seal(1, (writer) => writer.uint(index).uint(revision).uint(0).uint(0)),
  });

  it('loads only with a matching applied index, readable sessions and a revision that can still grow', () => {
    const session = { key: encodeUtf8('s1'), value: seal(1, (writer) => writer.uint(1)) };
    const states = [[position(9, 1)], [], [position(8, 1)], [position(9, MAX_SAFE_INTEGER)], [position(9, 1), session]];
    expect(states.map((records) => canLoad(seatOf(1), 9, records))).toEqual([true, false, false, false, false]);
  });

  it('is rejected if a key is too long for the storage', () => {
    expect(areStorable([{ key: new Uint8Array(2 ** 14), value: key }], () => undefined)).toBe(false);
  });
});

describe('consensus', () => {
  const ballot = { number: 1, priority: 3, node: 1 };
  const promise = { type: 'promise', ballot, acceptedBallot: ZERO_BALLOT, decidedIndex: 0, suffix: [] } as const;
  const accept = (number: number, ballotNumber: number): ChainMessage => {
    const sign = encodeStopSign({ number, members: [1], leader: 1, ballot: { ...ballot, number: ballotNumber } });
    return { type: 'accept', ballot, from: 0, decidedIndex: 1, entries: [sign] };
  };

  it.each<[string, ChainMessage]>([
    ['a stop-sign of the present configuration', accept(0, 1)],
    ['a stop-sign with the last ballot', accept(1, 2 ** 48)],
    ['a promise that ends behind its log', { ...promise, logLength: 0, suffixFrom: 1 }],
  ])('rejects %s', (_what, message) => {
    expect(() => messageCodec.decode(messageCodec.encode(message))).toThrow(DecodeError);
  });

  it('ignores the promise of a member that has decided beyond the highest log', () => {
    const replica = new SequencePaxos({ self: 1, members: [1, 2, 3] });
    const idle = { ballot: ZERO_BALLOT, leaderBallot: ZERO_BALLOT, happy: false, leadingDecidedIndex: 0 };
    replica.step([{ type: 'heartbeat-round', replies: new Map([[2, idle]]) }]);
    const honest = { ...promise, logLength: 0, suffixFrom: 0 };
    const { events } = replica.step([{ type: 'message', from: 2, message: { ...honest, decidedIndex: 5 } }]);
    expect(events).toContainEqual({ type: 'other-log', from: 2, follows: false });
    expect(replica.leading).toBe(false);
    replica.step([{ type: 'message', from: 3, message: honest }]);
    expect(replica.leading).toBe(true);
  });
});

it.each<[string, (layout: Layout) => Partial<Layout>]>([
  ['another data directory', ({ nodes }) => ({ nodes: nodes.map((node) => ({ ...node, instance: 'other' })) })],
  ['changes the partitioning', ({ groups }) => ({ groups: groups.slice(0, -1) })],
  ['assign a node ID twice', () => ({ nodeIds: { founders: 1, last: 1 } })],
  ['implausibly high', () => ({ nodeIds: { founders: 2, last: MAX_SAFE_INTEGER } })],
])('refuses a layout from a peer: %s', (reason, change) => {
  const cluster = MemoryCluster.form(2);
  const { layout } = cluster;
  const writer = new Writer();
  writePeerMessage(writer, { type: 'layout', layout: { ...layout, epoch: layout.epoch + 1, ...change(layout) } });
  const frame = writer.finish();
  cluster.tamper = () => frame;
  cluster.run(200);
  expect(cluster.server(1).log).toContain(reason);
  expect(cluster.layout).toEqual(layout);
});

it('stores a restore marker whose count a client has set to the largest number', () => {
  const cluster = MemoryCluster.form(1);
  const group = groupOfKey(cluster.layout, key);
  const ask = (request: GroupRequest) => cluster.ask(1, { type: 'group', forward: true, request });
  const opened = ask({ type: 'open-session', group });
  const session = opened?.type === 'session' ? opened.session : 0;
  const marker = { digest: '', clusterId: '', madeMs: 0, keys: 1, restored: MAX_SAFE_INTEGER, resumable: true };
  const commands = encodeCommands([
    {
      sequence: 0,
      command: { type: 'cas-version', key: empty, expectedVersion: 0, next: encodeRestoreMarker(marker) },
    },
    { sequence: 1, command: { type: 'cas-version', key, expectedVersion: session + 1, next: key } },
  ]);
  const reply = ask({ type: 'execute', group, session, floor: 0, after: 0, commands });
  expect(reply).toMatchObject({ results: [{ type: 'written' }, { type: 'written' }] });
  // A mismatch returns the marker.
  const probe = encodeCommands([
    { sequence: 2, command: { type: 'cas-version', key: empty, expectedVersion: 0, next: empty } },
  ]);
  const found = ask({ type: 'execute', group, session, floor: 0, after: 0, commands: probe });
  expect(found).toMatchObject({ results: [{ type: 'mismatch', value: encodeRestoreMarker(marker) }] });
});
