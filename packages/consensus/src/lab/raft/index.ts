export { raftCodec } from './codec.ts';
export type { RaftMessage } from './messages.ts';
export { Raft, type RaftOptions } from './raft.ts';
export type { RaftEffects, RaftHardState, RaftHeartbeat, RaftInput, RaftReceipt, RaftTypes } from './types.ts';
