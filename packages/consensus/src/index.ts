export type { AbdTypes } from './lab/abd/abd.ts';
export { abdCodec, AtomicRegisters } from './lab/abd/abd.ts';
export type { BroadcastTypes } from './lab/broadcast/total-order-broadcast.ts';
export { broadcastCodec, TotalOrderBroadcast } from './lab/broadcast/total-order-broadcast.ts';
export type { Entry } from './entry.ts';
export { entryBytes, readEntries, viewEntries, writeEntries } from './entry.ts';
export type { FailureDetectorOptions, RoundEnd } from './failure-detector.ts';
export { FailureDetector } from './failure-detector.ts';
export { invariant, InvariantViolation } from '@kvorum/common/internal';
export type { LastWriterWinsTypes } from './lab/last-writer-wins/last-writer-wins.ts';
export { LastWriterWins, lastWriterWinsCodec } from './lab/last-writer-wins/last-writer-wins.ts';
export { Log } from './log.ts';
export type { LogLimits, RegisterLimits } from './protocol-limits.ts';
export { defaultProtocolLimits } from './protocol-limits.ts';
export { mark } from './marks.ts';
export * from './lab/multi-paxos/index.ts';
export type { PaxosRegisterTypes } from './lab/paxos-register/messages.ts';
export type { Recovery } from './lab/paxos-register/collisions.ts';
export type { Successor } from './lab/paxos-register/proposer.ts';
export { paxosRegisterCodec, PaxosRegisters } from './lab/paxos-register/paxos-registers.ts';
export { majorityOf } from './quorum.ts';
export * from './lab/raft/index.ts';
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
} from './lab/replicated-registers.ts';
export * from './sequence-paxos/index.ts';
export { timestampText } from './lab/registers/timestamp.ts';
export type { TermLogMessage } from './lab/term-log/messages.ts';
