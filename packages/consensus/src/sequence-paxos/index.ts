export type { Ballot } from './ballot.ts';
export {
  BALLOT_NUMBER_MAX,
  compareBallots,
  isPlausible,
  maxBallot,
  readBallot,
  sameBallot,
  writeBallot,
  ZERO_BALLOT,
} from './ballot.ts';
export { sequencePaxosCodec } from './codec.ts';
export type { Message } from './messages.ts';
export type { SequencePaxosOptions } from './sequence-paxos.ts';
export { SequencePaxos } from './sequence-paxos.ts';
export type {
  GroupHeartbeat,
  HardState,
  PersistReceipt,
  SequencePaxosEffects,
  SequencePaxosInput,
  SequencePaxosTypes,
} from './types.ts';
