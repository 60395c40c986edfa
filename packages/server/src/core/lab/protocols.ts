/**
 * The lab: the protocols that a group can run in place of Sequence Paxos, for comparison. The rest of the core knows
 * them only as `ReplicationProtocol`s, which the composition root injects through `NodeOptions.protocols`.
 * CONTRIBUTING.md says how to add one.
 */
import type { OperationType, ProtocolName } from '@kvorum/common';
import { operationTypes, plainLevel } from '@kvorum/common';
import type {
  AbdTypes,
  BroadcastTypes,
  LastWriterWinsTypes,
  MultiPaxosTypes,
  PaxosRegisterTypes,
  RaftTypes,
  Recovery,
  RegisterTypes,
  Successor,
} from '@kvorum/consensus';
import {
  abdCodec,
  AtomicRegisters,
  broadcastCodec,
  LastWriterWins,
  lastWriterWinsCodec,
  majorityOf,
  MultiPaxos,
  multiPaxosCodec,
  paxosRegisterCodec,
  PaxosRegisters,
  Raft,
  raftCodec,
  TotalOrderBroadcast,
} from '@kvorum/consensus';
import { logProtocol, sequencePaxos } from '../replication/protocols.ts';
import type { ProtocolTable, ReplicationProtocol } from '../replication/replication-protocol.ts';
import { encodeBatch } from '../state/batch.ts';
import type { RegisterProtocol } from './register-replica.ts';
import { RegisterReplica } from './register-replica.ts';

/** Adapts a protocol that replicates each key independently. */
function registerProtocol<T extends RegisterTypes>(protocol: RegisterProtocol<T>): ReplicationProtocol {
  const { name, traits } = protocol;
  return { name, traits, open: (seat) => new RegisterReplica(protocol, seat) };
}

const emptyPayload = encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [] });

const leaderIndexIn = ({ leading, decidedIndex }: RaftTypes['heartbeat']): number | undefined =>
  leading ? decidedIndex : undefined;

const raft = logProtocol<RaftTypes>({
  name: 'raft',
  format: 1,
  codec: raftCodec,
  leaderIndexIn,
  create: (options) => new Raft({ ...options, emptyPayload }),
});

const multiPaxos = logProtocol<MultiPaxosTypes>({
  name: 'multi-paxos',
  format: 1,
  codec: multiPaxosCodec,
  leaderIndexIn,
  create: (options) => new MultiPaxos(options),
});

/** Registers keep no key order, so they cannot scan. */
const singleKeyOperations: ReadonlySet<OperationType> = new Set([...operationTypes].filter((type) => type !== 'scan'));
const readsAndWrites: ReadonlySet<OperationType> = new Set(['get', 'put']);
const registerTraits = { order: 'register', leader: 'none', sessions: true, levels: ['linearizable'] } as const;

/** ABD. With `fastReads` a read may end after one round trip; otherwise it always takes two. */
function abd(name: string, fastReads: boolean): ReplicationProtocol {
  return registerProtocol<AbdTypes>({
    name,
    format: 1,
    codec: abdCodec,
    traits: { ...registerTraits, operations: readsAndWrites },
    needed: majorityOf,
    create: (options) => new AtomicRegisters(options, { fastReads }),
  });
}

/**
 * The Paxos register. `successor` says who may change a key again without a new promise. `recovery` says how a
 * collision between them is resolved.
 */
function paxosRegister(name: string, successor: Successor, recovery?: Recovery): ReplicationProtocol {
  return registerProtocol<PaxosRegisterTypes>({
    name,
    format: 1,
    codec: paxosRegisterCodec,
    traits: { ...registerTraits, operations: singleKeyOperations },
    needed: majorityOf,
    create: (options) => new PaxosRegisters(options, successor, recovery),
  });
}

/** Total order broadcast. A write needs all members. A linearizable read does too, and a local read needs none. */
function broadcast(name: ProtocolName): ReplicationProtocol {
  const level = plainLevel(name);
  return registerProtocol<BroadcastTypes>({
    name,
    format: 1,
    codec: broadcastCodec,
    traits: { ...registerTraits, operations: readsAndWrites, levels: [level] },
    needed: (members) => members,
    create: (options) => new TotalOrderBroadcast(options, { asksForReads: level === 'linearizable' }),
  });
}

const lastWriterWins = registerProtocol<LastWriterWinsTypes>({
  name: 'last-writer-wins',
  format: 1,
  codec: lastWriterWinsCodec,
  traits: { ...registerTraits, operations: readsAndWrites, levels: [plainLevel('last-writer-wins')] },
  needed: () => 1,
  create: (options) => new LastWriterWins(options),
});

const byName: Readonly<Record<ProtocolName, ReplicationProtocol>> = {
  'sequence-paxos': sequencePaxos,
  raft,
  'multi-paxos': multiPaxos,
  abd: abd('abd', true),
  'abd-two-phase': abd('abd-two-phase', false),
  'paxos-register': paxosRegister('paxos-register', 'coordinator'),
  'paxos-register-two-phase': paxosRegister('paxos-register-two-phase', 'nobody'),
  'fast-paxos': paxosRegister('fast-paxos', 'anyone'),
  'fast-paxos-uncoordinated': paxosRegister('fast-paxos-uncoordinated', 'anyone', 'uncoordinated'),
  broadcast: broadcast('broadcast'),
  'broadcast-local-reads': broadcast('broadcast-local-reads'),
  'last-writer-wins': lastWriterWins,
};

/** Every protocol by name: Sequence Paxos first, then those of the lab. */
export const protocols: ProtocolTable = new Map(Object.entries(byName));
