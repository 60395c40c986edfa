export type { Entry } from './entry.ts';
export { entryBytes, readEntries, viewEntries, writeEntries } from './entry.ts';
export type { FailureDetectorOptions, RoundEnd } from './failure-detector.ts';
export { FailureDetector } from './failure-detector.ts';
export { invariant, InvariantViolation } from '@kvorum/common/internal';
export * from './lab/index.ts';
export { Log } from './log.ts';
export type { LogLimits, RegisterLimits } from './protocol-limits.ts';
export { defaultProtocolLimits } from './protocol-limits.ts';
export { mark } from './marks.ts';
export { majorityOf } from './quorum.ts';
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
export * from './sequence-paxos/index.ts';
