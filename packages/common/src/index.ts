export type {
  AccessReply,
  AccessRequest,
  TokenMerge,
  TokenMergeReply,
  TokenSetReply,
  TokenTableReply,
} from './access/access-protocol.ts';
export type { HashedToken, TokenSet } from './access/token-set.ts';
export {
  fingerprintOf,
  readTokenInfo,
  readTokenSet,
  revocationsOf,
  REVOKED_TOKENS_MAX,
  SEEDED_TOKENS_MAX,
  writeTokenInfo,
  writeTokenSet,
} from './access/token-set.ts';
export * from './access/tokens.ts';
export * from './arena.ts';
export * from './checksum.ts';
export * from './client-protocol/client-protocol.ts';
export type { ClusterChange } from './client-protocol/cluster-change.ts';
export * from './client-protocol/dialect.ts';
export * from './client-protocol/identity-headers.ts';
export * from './client-protocol/negotiation.ts';
export * from './client-protocol/reply-codec.ts';
export * from './client-protocol/request-codec.ts';
export * from './client-protocol/status-frame.ts';
export { closestName } from './closest-name.ts';
export * from './codec.ts';
export * from './deprecated.ts';
export * from './duration.ts';
export * from './errors.ts';
export * from './fnv1a.ts';
export * from './host-resolver.ts';
export * from './ids.ts';
export * from './key-value/index.ts';
export * from './layout/key-hash.ts';
export * from './layout/layout.ts';
export * from './layout/layout-codec.ts';
export * from './layout/zone.ts';
export * from './limits.ts';
export * from './marks.ts';
export * from './metrics/metrics.ts';
export * from './metrics/log-linear-histogram.ts';
export * from './metrics/metrics-registry.ts';
export * from './number-map.ts';
export * from './layout/placement.ts';
export * from './layout/planner.ts';
export * from './partial-records.ts';
export * from './ports.ts';
export * from './receipts.ts';
export * from './settings.ts';
export * from './smoothed-time.ts';
export * from './timings.ts';
export type { Change } from './watch/changes.ts';
export { changeKinds, decodeChanges, encodeChanges } from './watch/changes.ts';
export * from './watch/watch-protocol.ts';
export * from './frame-meter.ts';
export * from './short-message.ts';
export * from './whole-messages.ts';
