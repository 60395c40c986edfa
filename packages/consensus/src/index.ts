export type { AbdTypes } from './abd/abd.ts';
export { abdCodec, AtomicRegisters } from './abd/abd.ts';
export type { BroadcastTypes } from './broadcast/total-order-broadcast.ts';
export { broadcastCodec, TotalOrderBroadcast } from './broadcast/total-order-broadcast.ts';
export type { Entry } from './entry.ts';
export { entryBytes, readEntries, viewEntries, writeEntries } from './entry.ts';
export type { FailureDetectorOptions, RoundEnd } from './failure-detector.ts';
export { FailureDetector } from './failure-detector.ts';
export { invariant, InvariantViolation } from './invariant.ts';
export type { LastWriterWinsTypes } from './last-writer-wins/last-writer-wins.ts';
export { LastWriterWins, lastWriterWinsCodec } from './last-writer-wins/last-writer-wins.ts';
export { Log } from './log.ts';
export type { LogLimits, RegisterLimits } from './protocol-limits.ts';
export { defaultProtocolLimits } from './protocol-limits.ts';
export { mark } from './marks.ts';
export * from './multi-paxos/index.ts';
export type { PaxosRegisterTypes } from './paxos-register/messages.ts';
export type { Recovery } from './paxos-register/collisions.ts';
export type { Successor } from './paxos-register/proposer.ts';
export { paxosRegisterCodec, PaxosRegisters } from './paxos-register/paxos-registers.ts';
export { majorityOf } from './quorum.ts';
export * from './raft/index.ts';
export type { ChainMessage, ChainTypes } from './reconfiguration/chain-messages.ts';
export { chainCodec } from './reconfiguration/chain-messages.ts';
export { ConfigurationChain } from './reconfiguration/configuration-chain.ts';
export { readMembers, writeMembers } from './reconfiguration/stop-sign.ts';
export type {
  Configuration,
  Effects,
  Input,
  LogCodec,
  LogEvent,
  LogTypes,
  MessagePurpose,
  Outgoing,
  Persist,
  ProposalOutcome,
  ReadOutcome,
  Reconfigurable,
  RecoveredLog,
  Refusal,
  ReplicatedLog,
  Term,
} from './replicated-log.ts';
export { formatTerm } from './replicated-log.ts';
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
export * from './sequence-paxos/index.ts';
export { timestampText } from './registers/timestamp.ts';
export type { TermLogMessage } from './term-log/messages.ts';
