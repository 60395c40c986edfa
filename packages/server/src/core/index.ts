export type { ClientLink } from './requests/client-endpoint.ts';
export { HostedGroups } from './node/member/hosted-groups.ts';
export { protocols } from './lab/protocols.ts';
export { readIdentity, readStoredLayout, recordsOfMember } from './cluster/membership/identity.ts';
export { Irreparable, recordsToRepair } from './cluster/membership/lost-data.ts';
export { reconcile } from './layout/reconcile.ts';
export { Node } from './default-node.ts';
export type { NodeObserver, NodeOptions, NodePorts, SecurityOptions } from './node/node-options.ts';
export type { GroupView } from './node/node.ts';
export type {
  ControlMessage,
  GroupHeartbeat,
  PeerMessage,
  PeerMessageOf,
  SnapshotProgress,
} from './messages/peer-protocol.ts';
export { beginReplicaMessage, decodePeerFrame, writePeerMessage } from './messages/peer-codec.ts';
export { INCARNATION_MAX, SNAPSHOT_WINDOW } from './messages/peer-protocol.ts';
export { checkFits } from './replication/log-protocol.ts';
export { OtherProtocol, UnknownProtocol } from './replication/replication-protocol.ts';
export type {
  AppliedState,
  ConsistencyLevel,
  LogView,
  otherProtocol,
  Outcome,
  Outgoing,
  protocolOf,
  ProtocolTable,
  Replica,
  ReplicaEffects,
  ReplicaEvent,
  ReplicaInput,
  ReplicaSeat,
  ReplicationProtocol,
  Traits,
  unknownProtocol,
  withBasicOperations,
} from './replication/replication-protocol.ts';
export { refusal } from './messages/replies.ts';
export type { Batch, Elapsed, LoggedCommand } from './state/batch.ts';
export { decodeBatch, encodeBatch, isBlank, loggedBytes, loggedCount } from './state/batch.ts';
export { examineState, type TagFigures } from './state/examine-state.ts';
export { isInstalledRecord, storedApplied } from './state/group-state.ts';
export type { Execution, StateMachine, StateMachineFactory } from './state/state-machine.ts';
export { GroupLog } from './storage/group-log.ts';
export { compareEnds, compareKey, countBefore } from './storage/key-order.ts';
export type { LogHead, LogRecord, StoredAppend } from './storage/log-record.ts';
export {
  bytesOf,
  decodeEntries,
  decodeLogHead,
  encodeEntries,
  encodeLogHead,
  joinAppends,
  viewLogRecord,
  writeLogRecord,
} from './storage/log-record.ts';
export type { Flush, StateRecord } from './storage/record-span.ts';
export { inOneOrder, RecordSpan, spansOf } from './storage/record-span.ts';
export { beginUnsealed, checkSeal, readSealed, seal, sealAt, unseal } from './storage/sealed-record.ts';
export type {
  AppliedStateStorage,
  LogWrite,
  NodeRecord,
  NodeRecords,
  PinnedState,
  ReplicatedLogStorage,
  StateInstall,
  StateMutation,
  StateSnapshot,
  StoredLog,
} from './storage/storage-ports.ts';
export { CorruptRecord, UnknownFormat } from './storage/storage-ports.ts';
export { isTombstone } from './storage/tombstone.ts';
