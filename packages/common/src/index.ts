export type { AccessReply, AccessRequest, TokenTableReply } from './access/access-protocol.ts';
export { readTokenInfo, writeTokenInfo } from './access/token-set.ts';
export type { Credential, Role, SecurityStatus, TokenInfo } from './access/tokens.ts';
export {
  isTokenHash,
  isTokenName,
  roles,
  TOKEN_PREFIXES_MAX,
  TOKEN_TABLE_BYTES_MAX,
  tokenProblem,
  TOKENS_MAX,
} from './access/tokens.ts';
export { Arena, ARENA_BYTES_MAX } from './encoding/arena.ts';
export { crc32, useNativeCrc32 } from './encoding/checksum.ts';
export type {
  CheckInState,
  CommandOutcome,
  ExecuteRequest,
  GroupReply,
  GroupRequest,
  LocalRead,
  ReadAfter,
  ReadReply,
  Reply,
  ReplyBody,
  Request,
  RequestBody,
  Served,
  Values,
} from './client-protocol/client-protocol.ts';
export {
  AGE_MS_MAX,
  CLIENT_PATH,
  CLIENT_PROTOCOL_VERSION,
  CLIENT_SUBPROTOCOL,
  CREDIT_BYTES_MAX,
  isRead,
  isReadReply,
  operationsIn,
  RETRY_AFTER_MS_MAX,
} from './client-protocol/client-protocol.ts';
export type { ClusterChange } from './client-protocol/cluster-change.ts';
export type { Dialect } from './client-protocol/dialect.ts';
export { dialectOf } from './client-protocol/dialect.ts';
export { identityHeaders, readIdentityHeaders } from './client-protocol/identity-headers.ts';
export { clientProtocols, ProtocolRange } from './client-protocol/negotiation.ts';
export {
  decodeReplies,
  encodeReplies,
  readGroupReply,
  writeGroupReply,
  writeReply,
} from './client-protocol/reply-codec.ts';
export {
  decodeRequests,
  encodeRequests,
  readGroupRequest,
  writeGroupRequest,
} from './client-protocol/request-codec.ts';
export { decodeIdentityReply, encodeIdentityRequest } from './client-protocol/status-frame.ts';
export { closestName } from './text/closest-name.ts';
export {
  bytesToMapKey,
  copyBytes,
  decodeAll,
  DecodeError,
  decodeUtf8,
  encodeUtf8,
  equalBytes,
  mapKeyToBytes,
  OtherFormat,
  Reader,
  Writer,
} from './encoding/codec.ts';
export { limits } from './settings/public-limits.ts';
export { readDuration, showDuration } from './text/duration.ts';
export type { ErrorCode, KvorumErrorOptions, Outcome } from './errors/errors.ts';
export { errorCodes, KvorumError } from './errors/errors.ts';
export type { Problem } from './errors/problem.ts';
export type { ErrorReason } from './errors/reasons.ts';
export { fnv1a } from './encoding/fnv1a.ts';
export { HostResolver } from './transport/host-resolver.ts';
export type { Address, GroupId, NodeId } from './ids.ts';
export { formatAddress, isHost, isSameAddress, isWildcard, METADATA_GROUP, nodeName, parseAddress } from './ids.ts';
export * from './key-value/index.ts';
export { murmur3 } from './layout/key-hash.ts';
export type { ChangeGoal, GroupLayout, GroupRecovery, Layout, Move, NodeLayout, Routing } from './layout/layout.ts';
export { clusterVersionOf, EPOCH_MAX, hostsOf } from './layout/layout.ts';
export { groupOfHash, groupOfKey, keyHash, routingTag } from './layout/partitions.ts';
export { readAddress, readLayout, writeAddress, writeLayout } from './layout/layout-codec.ts';
export { isZone, readZone } from './layout/zone.ts';
export type { Limits } from './settings/limits.ts';
export {
  COMMAND_BYTES_PER_REQUEST_MAX,
  COMMANDS_PER_REQUEST_MAX,
  defaultLimits,
  DELETE_RANGE_BYTES_MAX,
  DELETE_RANGE_KEYS_MAX,
  FENCE_REVISION_MAX,
  FRAME_BYTES_MAX,
  IDEMPOTENCY_KEY_BYTES_MAX,
  IDEMPOTENCY_RETENTION_MS,
  KEY_TTL_MS_MAX,
  KEY_TTL_MS_MIN,
  LEASE_KEYS_MAX,
  LEASE_PARTS_MAX,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  LEASED_BYTES_PER_GROUP_MAX,
  LEASES_PER_COMMAND_MAX,
  LEASES_PER_GROUP_MAX,
  LOCK_PERMITS_MAX,
  LOCK_VALUE_BYTES_MAX,
  NODES_MAX,
  OPERATIONS_PER_FRAME_MAX,
  PARTITIONS_MAX,
  REQUESTS_PER_FRAME_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_CHECKS_MAX,
  TRANSACTION_OPERATIONS_MAX,
  TRANSACTION_PARTITIONS_MAX,
  TRANSACTION_READ_BYTES_MAX,
  ZONE_BYTES_MAX,
} from './settings/limits.ts';
export { declareMarks, marked, marksPassed, takeMarks } from './marks.ts';
export type {
  Counter,
  Gauge,
  Histogram,
  LabelArguments,
  MetricFamily,
  MetricName,
  Metrics,
  RequestOperation,
} from './metrics/metrics.ts';
export { metricFamilies, requestOperationOf, requestOperations, requestOutcomes } from './metrics/metrics.ts';
export { exposedBounds, LogLinearHistogram } from './metrics/log-linear-histogram.ts';
export type { FamilyView, SeriesView } from './metrics/metrics-registry.ts';
export { MetricsRegistry, SERIES_MAX } from './metrics/metrics-registry.ts';
export { NumberMap } from './structures/number-map.ts';
export type { PlacementOptions, ProtocolName } from './layout/placement.ts';
export { computeLayout, hasLeader, METADATA_PROTOCOL, plainLevel, protocolNames } from './layout/placement.ts';
export { planPlacement } from './layout/planner.ts';
export type {
  CancelTimer,
  Clock,
  Connection,
  ConnectionHandlers,
  Dialer,
  Digest,
  LogFields,
  Logger,
  NodeIdentity,
  Peer,
  PeerHandlers,
  PeerTransport,
  Random,
} from './ports.ts';
export type { Settings } from './settings/settings.ts';
export { checkSettings, defaultSettings, InvalidSettings, settingsWith } from './settings/settings.ts';
export { SmoothedTime } from './structures/smoothed-time.ts';
export type { Timings } from './settings/timings.ts';
export { defaultTimings } from './settings/timings.ts';
export type { Change } from './watch/changes.ts';
export { changeKinds, decodeChanges, encodeChanges } from './watch/changes.ts';
export type {
  FloorReason,
  WatchEnd,
  WatchPart,
  WatchProgress,
  WatchReply,
  WatchRequest,
  WatchStart,
  WatchTarget,
} from './watch/watch-protocol.ts';
export { floorReasons, WATCH_PROGRESS_MS } from './watch/watch-protocol.ts';
export { FrameMeter } from './transport/frame-meter.ts';
export { frameShortMessage, messageStartIn, SHORT_MESSAGE_BYTES_MAX } from './transport/short-message.ts';
export type { ChunkStream, MessageEmitter } from './transport/whole-messages.ts';
export { shortcutWholeMessages } from './transport/whole-messages.ts';
