/** The limits that the client library exports to applications. */
import { defaultLimits, FRAME_BYTES_MAX, NODES_MAX, PARTITIONS_MAX, REQUESTS_PER_FRAME_MAX } from './limits.ts';
import { defaultTimings } from './timings.ts';

/** The default limits, with the fixed bounds of frames and clusters, and the timeouts of connections and sessions. */
export const limits = {
  ...defaultLimits,
  frameBytesMax: FRAME_BYTES_MAX,
  requestsPerFrameMax: REQUESTS_PER_FRAME_MAX,
  partitionsMax: PARTITIONS_MAX,
  nodesMax: NODES_MAX,
  firstFrameTimeoutMs: defaultTimings.firstFrameTimeoutMs,
  sessionIdleMs: defaultTimings.sessionIdleMs,
} as const;
