export type { AbdTypes } from './abd/abd.ts';
export { abdCodec, AtomicRegisters } from './abd/abd.ts';
export type { BroadcastTypes } from './broadcast/total-order-broadcast.ts';
export { broadcastCodec, TotalOrderBroadcast } from './broadcast/total-order-broadcast.ts';
export type { LastWriterWinsTypes } from './last-writer-wins/last-writer-wins.ts';
export { LastWriterWins, lastWriterWinsCodec } from './last-writer-wins/last-writer-wins.ts';
export { multiPaxosCodec } from './multi-paxos/codec.ts';
export type { MultiPaxosMessage } from './multi-paxos/messages.ts';
export { MultiPaxos, type MultiPaxosOptions } from './multi-paxos/multi-paxos.ts';
export type { MultiPaxosEffects, MultiPaxosHardState, MultiPaxosInput, MultiPaxosTypes } from './multi-paxos/types.ts';
export type { PaxosRegisterTypes } from './paxos-register/messages.ts';
export type { Recovery } from './paxos-register/collisions.ts';
export type { Successor } from './paxos-register/proposer.ts';
export { paxosRegisterCodec, PaxosRegisters } from './paxos-register/paxos-registers.ts';
export { raftCodec } from './raft/codec.ts';
export type { RaftMessage } from './raft/messages.ts';
export { Raft, type RaftOptions } from './raft/raft.ts';
export type { RaftEffects, RaftHardState, RaftHeartbeat, RaftInput, RaftReceipt, RaftTypes } from './raft/types.ts';
export type {
  RegisterCodec,
  RegisterEffects,
  RegisterInput,
  RegisterOperation,
  RegisterOptions,
  RegisterOutcome,
  RegisterPersist,
  RegisterTypes,
  ReplicatedRegisters,
} from './replicated-registers.ts';
export { timestampText } from './registers/timestamp.ts';
export type { TermLogMessage } from './term-log/messages.ts';
