/**
 * One plausible message of every type, built from a node's present state so that it passes the checks of ballot,
 * position and epoch. Stateless.
 */
import type {
  AccessRequest,
  AtomicCommand,
  ClusterChange,
  Command,
  Expiry,
  GetBlock,
  GroupId,
  GroupRequest,
  Layout,
  LeaseId,
  NodeId,
  Query,
  RequestBody,
  TransactionCheck,
  TransactionOperation,
  WatchTarget,
} from '@kvorum/common';
import { drawLeaseId, encodeCommands, encodeRestoreMarker, encodeUtf8, groupOfKey } from '@kvorum/common';
import type { Ballot, ChainMessage, Entry } from '@kvorum/consensus';
import { chainCodec, ZERO_BALLOT } from '@kvorum/consensus';
import type { Samples } from '@kvorum/test-support/core/command-samples';
import { commandSamples, entry, marker, querySamples, record } from '@kvorum/test-support/core/command-samples';
import { at } from '@kvorum/test-support/core/memory-cluster';
import { encodeStopSign } from '../../../consensus/src/reconfiguration/stop-sign.ts';
import { tableChange } from '../../src/core/node/access/replicated-table.ts';
import { initialAdmin, NO_TABLE } from '../../src/core/node/access/token-table.ts';
import type { Node, PeerMessage } from '../../src/core/index.ts';
import { encodeBatch } from '../../src/core/index.ts';
import { layoutChange } from '../../src/core/layout/replicated-layout.ts';
import type { Mutator } from './mutator.ts';
import { codecOf } from './mutator.ts';

export const messageCodec = codecOf<ChainMessage>(chainCodec.readMessage, (writer, message) =>
  chainCodec.writeMessage(writer, message),
);
export const heartbeatCodec = codecOf(
  (reader) => chainCodec.readHeartbeat(reader),
  (writer, heartbeat) => chainCodec.writeHeartbeat(writer, heartbeat),
);
export const proofCodec = codecOf(
  (reader) => chainCodec.readProof(reader),
  (writer, proof) => chainCodec.writeProof(writer, proof),
);

/** The receiver of a sample, and the group that the sample is about. */
export interface Target {
  readonly mutator: Mutator;
  readonly node: Node;
  readonly layout: Layout;
  readonly group: GroupId;
  /** An open session of the group, its next sequence number, and the version of the group's restore marker. */
  readonly session: number;
  readonly sequence: number;
  readonly markerVersion: number;
}

function oneOf<Message extends { type: string }>({ mutator }: Target, samples: Samples<Message>): Message {
  const type: Message['type'] = mutator.pick(Object.keys(samples));
  return { type, ...samples[type]() } as unknown as Message;
}

function keyOf({ mutator, layout, group }: Target): Uint8Array {
  const keys = Array.from({ length: 8 }, (_, place) => encodeUtf8(`key-${place}`));
  const own = keys.filter((key) => groupOfKey(layout, key) === group);
  return own.length === 0 ? encodeUtf8(mutator.pick(['layout', 'tokens'])) : mutator.pick(own);
}

/** A transaction on one record and its entry, which may be in different groups. */
function indexTransaction(target: Target): Omit<AtomicCommand, 'type'> {
  const [value, expiry] = [encodeUtf8('7'), { type: 'none' } as const];
  const orphan = { key: record, marker, entry };
  const check = target.mutator.pick<TransactionCheck>([
    { type: 'absent-or-value', key: entry, value },
    { type: 'index', key: record, marker, since: 0, settled: 1 },
    { type: 'orphan', ...orphan },
    { type: 'unlisted', ...orphan },
  ]);
  const operation = (): TransactionOperation =>
    target.mutator.pick<TransactionOperation>([
      { type: 'put', key: record, value, expiry, covers: [{ marker, entries: [entry] }] },
      { type: 'put', key: entry, value, expiry, covered: true },
      { type: 'put', key: entry, value, expiry },
      { type: 'delete', key: record },
      { type: 'cover', key: record, marker, entries: [] },
      { type: 'mark', key: record, marker },
      { type: 'unmark', key: entry, marker, record, sequence: 1 },
      { type: 'delete-entry', key: entry, holder: value },
      { type: 'drop-orphan', ...orphan },
      { type: 'relist-orphan', ...orphan },
    ]);
  return { key: record, checks: target.mutator.oneIn(2) ? [check] : [], operations: [operation(), operation()] };
}

function transaction(target: Target, key: Uint8Array, lease: LeaseId): Omit<AtomicCommand, 'type'> {
  if (target.mutator.oneIn(4)) return indexTransaction(target);
  const value = encodeUtf8('7');
  const expiry = oneOf<Expiry>(target, {
    none: () => ({}),
    keep: () => ({}),
    ttl: () => ({ ttlMs: 100 }),
    'initial-ttl': () => ({ ttlMs: 100 }),
    lease: () => ({ lease }),
  });
  const check = oneOf<TransactionCheck>(target, {
    version: () => ({ key, version: target.markerVersion }),
    exists: () => ({ key }),
    value: () => ({ key, value }),
    lock: () => ({ key, token: 1 }),
  });
  const operation = (): TransactionOperation =>
    oneOf<TransactionOperation>(target, {
      put: () => ({ key, value, expiry }),
      delete: () => ({ key }),
      add: () => ({ key, delta: 1n, min: 0n, max: 9n, expiry }),
      get: () => ({ key }),
      touch: () => ({ key, expiry }),
    });
  return { key, checks: target.mutator.oneIn(2) ? [check] : [], operations: [operation(), operation()] };
}

function command(target: Target): Command {
  const { mutator, markerVersion: expectedVersion } = target;
  const key = keyOf(target);
  if (mutator.oneIn(4)) {
    const restored = mutator.pick([0, Number.MAX_SAFE_INTEGER]);
    const next = encodeRestoreMarker({ digest: 'd', clusterId: 'c', madeMs: 1, keys: 1, restored, resumable: true });
    return { type: 'cas-version', key: new Uint8Array(), expectedVersion, next };
  }
  // Few ids, so that commands meet each other's leases.
  const lease = drawLeaseId({ nextUint32: () => mutator.pick([1, 2]) }, Math.max(1, target.group));
  const group = 1 + (target.group % (target.layout.groups.length - 1));
  const revision = Math.max(1, target.node.group(target.group)?.applied?.revision ?? 0);
  const steps = () => transaction(target, key, lease);
  const otherSteps = () => transaction(target, keyOf({ ...target, group }), lease);
  return oneOf<Command>(
    target,
    commandSamples({ mutator, key, expectedVersion, lease, group, revision, steps, otherSteps }),
  );
}

function execution(target: Target) {
  const { session, sequence } = target;
  return { session, floor: 0, after: 0, commands: encodeCommands([{ sequence, command: command(target) }]) };
}

export function write(target: Target): GroupRequest {
  return { type: 'execute', group: target.group, ...execution(target) };
}

function groupRequest(target: Target): GroupRequest {
  const { mutator, group } = target;
  const query = oneOf<Query | GetBlock>(target, querySamples(mutator, keyOf(target)));
  return oneOf<GroupRequest>(target, {
    'open-session': () => ({ group }),
    execute: () => ({ group, ...execution(target) }),
    read: () => ({ group, query }),
    'local-read': () => ({ group, query, floor: 1, ageMsMax: 100, after: { revision: 1, inOneOrder: true } }),
    revision: () => ({ group, atLeast: 1 }),
  });
}

function change(target: Target): ClusterChange {
  const { mutator, layout, group } = target;
  const [node, other] = [mutator.pick(layout.nodes).id, mutator.pick(layout.nodes).id];
  const lost = layout.nodes.map(({ id }) => id).filter((id) => id !== target.node.id);
  const groups = [{ group, members: [target.node.id], learners: [other] }];
  return oneOf<ClusterChange>(target, {
    add: () => ({ addresses: [at(4)] }),
    drain: () => ({ nodes: [node] }),
    rebalance: () => ({}),
    replication: () => ({ factor: 2 }),
    cancel: () => ({}),
    recover: () => ({ epoch: layout.epoch, lost: mutator.pick([[], lost]), revision: 1, groups }),
  });
}

export const hashOf = (number: number): string => `${number}`.padEnd(64, 'f');

export function accessRequest(target: Target): AccessRequest {
  const { mutator, layout, sequence } = target;
  const name = mutator.pick(['a', 'b', 'c']);
  const grant = { name, role: 'writer', prefixes: [encodeUtf8('key-')], expiresAtMs: 2 ** 42 } as const;
  return oneOf<AccessRequest>(target, {
    create: () => ({ ...grant, hash: hashOf(sequence) }),
    list: () => ({}),
    revoke: () => ({ name }),
    enforce: () => ({}),
    fetch: () => ({ clusterId: layout.clusterId, version: 0 }),
    backup: () => ({}),
    restore: () => ({
      dryRun: false,
      set: { tokens: [{ ...grant, hash: hashOf(sequence), createdAtMs: 1 }], revoked: [sequence], seeded: [] },
    }),
  });
}

function watchTarget(target: Target): WatchTarget {
  const key = keyOf(target);
  return oneOf<WatchTarget>(target, {
    key: () => ({ key }),
    range: () => ({ start: key, end: undefined }),
    lock: () => ({ name: key, token: 1 }),
  });
}

export function clientRequest(target: Target): RequestBody {
  const { mutator, layout, group } = target;
  const member = mutator.pick(layout.nodes);
  return oneOf<RequestBody>(target, {
    layout: () => ({}),
    status: () => ({}),
    finalize: () => ({}),
    snapshot: () => ({}),
    credit: () => ({ of: 1, bytes: 1000 }),
    cancel: () => ({ of: 1 }),
    access: () => ({ request: accessRequest(target) }),
    export: () => ({ group }),
    watch: () => ({ target: watchTarget(target), groups: [{ group, from: mutator.pick([undefined, 1]) }] }),
    group: () => ({ forward: true, request: groupRequest(target) }),
    change: () => ({ change: change(target), dryRun: false }),
    'check-in': () => ({
      instance: mutator.pick([member.instance, 'other']),
      clusterId: layout.clusterId,
      address: member.address,
      protocol: 'sequence-paxos',
      replaces: mutator.pick([undefined, member.id]),
      zone: 'a',
      volunteers: true,
    }),
  });
}

/** A layout of the next epoch that uses every optional field. */
function nextLayout({ mutator, layout, group }: Target): Layout {
  const members = layout.nodes.map(({ id }) => id).filter((_, place) => place === 0 || !mutator.oneIn(3));
  const { configuration = 0 } = layout.groups[group] ?? {};
  const fields = mutator.pick([
    { members },
    { members, configuration: configuration + 1 },
    { members, configuration: configuration + 1, recovery: { revision: 1, source: members[0] } },
    { move: { members, state: 'copying' } as const },
  ]);
  return {
    ...layout,
    epoch: layout.epoch + 1,
    nodes: layout.nodes.map((node) => (mutator.oneIn(8) ? { ...node, zone: 'a', leaving: 'drained' } : node)),
    groups: layout.groups.map((each) => (each.id === group ? { ...each, ...fields } : each)),
    nodeIds: layout.nodeIds ?? { founders: 3, last: 3 },
    goal: { rebalance: true, replication: 3 },
    ...(mutator.oneIn(2) && { removed: [{ instance: 'other', reason: 'dead' } as const] }),
  };
}

function replicaState({ node, group, mutator }: Target, from: NodeId) {
  const replica = node.group(group);
  const current = (replica?.term ?? ZERO_BALLOT) as Ballot;
  return {
    ballot: mutator.oneIn(4) ? { number: current.number + 1, priority: 1, node: from } : current,
    acceptedBallot: replica?.log?.acceptedBallot ?? ZERO_BALLOT,
    length: replica?.log?.logLength ?? 0,
    decidedIndex: replica?.log?.decidedIndex ?? 0,
    configuration: replica?.log?.configuration?.number ?? 0,
  };
}

function consensusMessage(target: Target, from: NodeId): ChainMessage {
  const { mutator, layout } = target;
  const { ballot, acceptedBallot, length, decidedIndex, configuration } = replicaState(target, from);
  const members = layout.nodes.map(({ id }) => id);
  const stopSign = encodeStopSign({ number: configuration + 1, members, leader: mutator.pick(members), ballot });
  const logged = mutator.pick([
    { type: 'execute', ...execution(target), session: 0 },
    { type: 'open-session' },
    { type: 'open-session', principal: 1 },
    { type: 'advance', after: 1 },
    { type: 'recover', after: 1 },
  ] as const);
  const payload = encodeBatch({ elapsedMs: 1, outageMs: 0, commands: [logged] });
  const entries: Entry[] = [mutator.oneIn(6) ? stopSign : { kind: 'command', payload }];
  const end = length + 1;
  const message = oneOf<ChainMessage>(target, {
    prepare: () => ({ ballot, acceptedBallot, logLength: length, suffixFrom: decidedIndex }),
    promise: () => ({ ballot, acceptedBallot, logLength: end, decidedIndex, suffixFrom: length, suffix: entries }),
    'prepare-request': () => ({}),
    'accept-sync': () => ({ ballot, from: length, to: end, at: length, entries, decidedIndex: end }),
    accept: () => ({ ballot, from: length, entries, decidedIndex: end }),
    accepted: () => ({ ballot, acceptedIndex: length }),
    decide: () => ({ ballot, decidedIndex: length }),
    'snapshot-offer': () => ({ ballot, index: end }),
    'read-check': () => ({ ballot, round: 1 }),
    'read-checked': () => ({ ballot, round: 1 }),
    'timeout-now': () => ({ ballot }),
    recall: () => ({ run: 1 }),
    recalled: () => ({ run: 2, isWhole: true, ballot, sentLength: length }),
    configured: () => ({ configuration: configuration + 1, message: { type: 'prepare-request' } }),
    'catch-up': () => ({ from: decidedIndex }),
    decided: () => ({ from: decidedIndex, before: undefined, entries: [...entries, stopSign], isLast: true }),
    compacted: () => ({ configuration: configuration + 1, index: end }),
  });
  switch (message.type) {
    case 'configured':
    case 'catch-up':
    case 'decided':
    case 'compacted':
      return message;
    default:
      return configuration === 0 ? message : { type: 'configured', configuration, message };
  }
}

export function peerMessage(target: Target, from: NodeId, incarnation: number): PeerMessage {
  const { mutator, layout, group, sequence } = target;
  const { ballot, length, decidedIndex } = replicaState(target, from);
  const replica = () => ({ group, body: messageCodec.encode(consensusMessage(target, from)) });
  if (mutator.oneIn(2)) return { type: 'replica', ...replica() };
  const heartbeat = { ballot, leaderBallot: ballot, happy: true, leadingDecidedIndex: decidedIndex };
  const table = { ...NO_TABLE, version: sequence, tokens: [initialAdmin(hashOf(0), 1)] };
  const metadataChange = mutator.pick([layoutChange(nextLayout(target), layout), tableChange(table, 0)]);
  const ownRequest = { type: 'execute', group, ...execution(target), session: 0 } as const;
  const transfer = { group, transfer: sequence, part: 0 };
  return oneOf<PeerMessage>(target, {
    replica,
    'heartbeat-request': () => ({ round: 1 }),
    'heartbeat-reply': () => ({
      round: 0,
      incarnation: 1,
      number: sequence,
      epoch: layout.epoch,
      reaches: [from],
      groups: [{ group, body: heartbeatCodec.encode(heartbeat) }],
    }),
    commits: () => ({ own: { count: 1, proof: 1 }, yours: { count: 1, proof: 1 } }),
    forward: () => ({
      id: sequence,
      incarnation,
      hops: 0,
      request: group === 0 ? metadataChange : mutator.pick([groupRequest(target), ownRequest]),
    }),
    forwarded: () => ({ id: 1, reply: { type: 'revision', served: { node: from, ballot: 1, revision: 1 } } }),
    'layout-request': () => ({}),
    layout: () => ({ layout: nextLayout(target) }),
    'snapshot-request': () => ({ ...transfer, atLeast: 0, resume: { index: decidedIndex, lastKey: keyOf(target) } }),
    'snapshot-part': () => ({ ...transfer, index: length, proof: proofCodec.encode(ballot), checksum: 0, records: [] }),
    'snapshot-inventory': () => ({ group, transfer: 1, number: 0, isLast: true, checksum: 0, digests: [] }),
    'snapshot-lost': () => ({ group, transfer: 1 }),
    'snapshot-retain': () => ({ group, index: 0 }),
    spare: () => ({ spare: { instance: 'other', address: at(5), zone: 'a' } }),
    'disk-full': () => ({}),
    'large-request': () => ({}),
    'redis-report': () => ({
      report: {
        incarnation: 1,
        address: { host: 'db', port: 6379 },
        canServe: true,
        penalty: 0,
        blamed: [],
        term: 1,
        primary: from,
        subscribers: [1],
      },
    }),
    complaint: () => ({}),
    time: () => ({
      group,
      body: mutator.pick([
        { step: 'poll', id: 1, lostMs: 1 },
        { step: 'inquiry', id: 1 },
        { step: 'estimate', id: incarnation * 2 ** 28 + 1, logMs: 1 },
        { step: 'credited', id: incarnation * 2 ** 28 + 1, logMs: 1, logLength: 1 },
      ] as const),
    }),
    'sync-time-request': () => ({ isSlow: true, wantsProbe: true }),
    'sync-time-reply': () => ({ syncMs: 600 }),
    'sync-wave': () => ({ origin: from, number: 1, groups: [group] }),
    'disk-space': () => ({ isLow: false, isBacklogged: false, spareBytes: 2 ** 29 }),
    'clock-request': () => ({ probe: 1 }),
    memory: () => ({ sessionBytes: 2 ** 20, leaseBytes: 2 ** 20, partBytes: 2 ** 20, isFull: false }),
    'clock-reply': () => ({ probe: 1, wallMs: 1 }),
    'scrub-request': () => ({ shortage: 1 }),
    'scrub-refusal': () => ({ shortage: 1 }),
    'size-request': () => ({ shortage: 1 }),
    'size-reply': () => ({ shortage: 1, epoch: 1, groups: [{ group: 1, bytes: 0 }] }),
    pin: () => ({
      body: mutator.pick([
        { step: 'pause', barrier: 1, groups: [group] },
        { step: 'confirm', pin: incarnation * 2 ** 28 + 1, commits: [{ home: 1, group, revision: 1 }] },
        { step: 'pinned', barrier: 1, pin: 1, commits: [] },
        { step: 'drop', pin: 1 },
      ] as const),
    }),
    'split-report': () => ({ epoch: 1, isShortOfDisk: false, ready: [group], led: [group] }),
    'silence-request': () => ({ nodes: [from] }),
    'silence-reply': () => ({ silences: [{ node: from, ms: 0 }] }),
  });
}
