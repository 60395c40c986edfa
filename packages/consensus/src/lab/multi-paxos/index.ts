export { multiPaxosCodec } from './codec.ts';
export type { MultiPaxosMessage } from './messages.ts';
export { MultiPaxos, type MultiPaxosOptions } from './multi-paxos.ts';
export type { MultiPaxosEffects, MultiPaxosHardState, MultiPaxosInput, MultiPaxosTypes } from './types.ts';
