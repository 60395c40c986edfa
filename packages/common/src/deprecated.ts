/**
 * Names of release 0.0, as aliases of current code. See docs/reference/compatibility.md.
 *
 * The packages consensus and server have such a file too. These names of 0.0 also still work, and an arrow points to
 * the replacement:
 * - `limits` → `defaultLimits`, `defaultTimings` and constants such as `FRAME_BYTES_MAX`.
 * - The consensus inputs `round` and `news` → `heartbeat-round` and `heartbeat-news`.
 *
 * These names described the storage, formats or single protocol of 0.0, and have no faithful alias:
 * - `LogStorage`, `LogMutation` → `ReplicatedLogStorage` with `LogWrite`, and `NodeRecords`.
 * - `Batch.timeMs` → `elapsedMs` and `outageMs`, since expiry counts in log time.
 * - `ReplicatedLog.leader`, `promisedBallot` → `term`, or the same members of `SequencePaxos`.
 * - `Served.index` in a decoded frame → `Served.revision`.
 * - `CommandResult.version` is undefined in the result `failed`, so narrow by `type` first.
 * - `GroupRequest`, `GroupReply`, `PeerMessage` and `LoggedCommand` now carry batches of commands.
 * - `seal`, `unseal`, `readSealed` and `openStorages` have new arguments, since records have a format number.
 * - `ReplicatedLog`, `Input`, `Effects` and `Persist` need the type argument `SequencePaxosTypes`, and `Outgoing` needs
 *   `Message`.
 * - `StateStorage.commit` and `writeMessage` use the current formats: `RecordSpan` and `sequencePaxosCodec`.
 * - The program `client` of `@kvorum/client` → that of `@kvorum/cli`, or `kvorum client`.
 */
import type { Reader, Writer } from './encoding/codec.ts';
import {
  defaultLimits,
  FRAME_BYTES_MAX,
  NODES_MAX,
  PARTITIONS_MAX,
  REQUESTS_PER_FRAME_MAX,
} from './settings/limits.ts';
import { declareMarks } from './marks.ts';
import { defaultTimings } from './settings/timings.ts';

/**
 * The default limits, with the members that release 0.0 also listed. The client library exports them under this name.
 */
export const limits = {
  ...defaultLimits,
  frameBytesMax: FRAME_BYTES_MAX,
  requestsPerFrameMax: REQUESTS_PER_FRAME_MAX,
  partitionsMax: PARTITIONS_MAX,
  nodesMax: NODES_MAX,
  firstFrameTimeoutMs: defaultTimings.firstFrameTimeoutMs,
  sessionIdleMs: defaultTimings.sessionIdleMs,
} as const;

/** @deprecated Use `Writer.bool`, then `Writer.bytes`. */
export function writeOptionalBytes(writer: Writer, value: Uint8Array | undefined): void {
  writer.bool(value !== undefined);
  if (value !== undefined) writer.bytes(value);
}

/** @deprecated Use `Reader.bool`, then `Reader.bytes`. */
export function readOptionalBytes(reader: Reader): Uint8Array | undefined {
  return reader.bool() ? reader.bytes(FRAME_BYTES_MAX) : undefined;
}

/** @deprecated The marks of release 0.0. The keys of `takeMarks()` are the current ones. */
export const markNames = [
  'accept-gap',
  'accept-sync-in-parts',
  'accept-sync-repeated',
  'adopted-other-log',
  'log-cut',
  'persist-of-earlier-round',
  'prepare-repeated',
  'promise-after-majority',
  'promise-in-parts',
  'promised-by-snapshot',
  'recovering',
  'left-behind-round',
  'left-behind-member',
  'replicate-stalled',
  'replicate-below-log',
  'snapshot-offered',
  'snapshot-needed-by-leader',
  'read-round-repeated',
  'reads-refused-without-quorum',
  'reads-wait-for-inherited',
  'stalled-disk',
  'stood-still',
  'late-heartbeat',
  'pending-given-up',
  'busy',
  'forwarded-twice',
  'forwarded-to-earlier-start',
  'forward-given-up',
  'snapshot-cancelled',
  'snapshot-given-up',
  'snapshot-mark-at-start',
  'session-evicted',
  'session-expired',
  'session-reply-repeated',
  'session-stale',
  'session-window-full',
  'slow-reader-closed',
  'layout-moved',
  'silent-connection',
  'session-lost-with-unknown-outcome',
] as const;

/** @deprecated Each package declares its own marks with `declareMarks`. */
export type Mark = (typeof markNames)[number];

// Declares no names: they belong to the packages that pass them.
/** @deprecated Use the function that `declareMarks` returns. */
export const mark = declareMarks<Mark>('common', []);
