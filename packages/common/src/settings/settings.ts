/** The limits and timings of a node, and the constraints between them. */
import type { Limits } from './limits.ts';
import { defaultLimits, FRAME_BYTES_MAX } from './limits.ts';
import type { Timings } from './timings.ts';
import { defaultTimings } from './timings.ts';

export interface Settings {
  readonly limits: Limits;
  readonly timings: Timings;
}

export const defaultSettings: Settings = { limits: defaultLimits, timings: defaultTimings };

/** Settings contradict each other or are out of range. A node must not start with them. */
export class InvalidSettings extends Error {
  override readonly name = 'InvalidSettings';
  /** The names of the offending settings. */
  readonly settings: readonly string[];

  constructor(settings: readonly string[], message: string) {
    super(message);
    this.settings = settings;
  }
}

/**
 * Returns the default settings with the given overrides. Throws {@link InvalidSettings} if the result is inconsistent.
 */
export function settingsWith(changes: { limits?: Partial<Limits>; timings?: Partial<Timings> } = {}): Settings {
  const settings = {
    limits: { ...defaultLimits, ...changes.limits },
    timings: { ...defaultTimings, ...changes.timings },
  };
  checkSettings(settings);
  return settings;
}

/** The allowance for a message's fields other than its values or entries. */
const MESSAGE_HEAD_BYTES = 64 * 1024;
/** The size of the largest message, which must fit into a frame that is half full. */
const MESSAGE_BYTES_MAX = FRAME_BYTES_MAX / 2 - MESSAGE_HEAD_BYTES;
/** The allowance for a command's fields other than its key and values. */
const COMMAND_HEAD_BYTES = 64;
const TIMEOUT_MS_MAX = 24 * 60 * 60 * 1000;

/** Throws {@link InvalidSettings}. */
export function checkSettings({ limits, timings }: Settings): void {
  for (const [name, value] of [...Object.entries(limits), ...Object.entries(timings)]) {
    if (Number.isSafeInteger(value) && value >= (MAY_BE_ZERO.has(name) ? 0 : 1)) continue;
    throw new InvalidSettings([name], `${name} is ${value}; it must be a whole number above 0`);
  }
  for (const name of ['heartbeatRoundMs', 'electionTimeoutMs', 'sessionIdleMs'] as const) {
    if (timings[name] <= TIMEOUT_MS_MAX) continue;
    throw new InvalidSettings([name], `${name} is ${timings[name]}; it must be at most ${TIMEOUT_MS_MAX}, one day`);
  }
  atMost(
    timings,
    'heartbeatRoundMs',
    timings,
    'electionTimeoutMs',
    'a peer must be sent a heartbeat before it can be suspected',
  );
  atMost(timings, 'electionTimeoutMs', timings, 'sessionIdleMs', 'a session must survive an election');
  atMost(
    timings,
    'tokenRefreshMs',
    timings,
    'tokenStalenessMs',
    'the token table must be refreshed before it is stale',
  );
  atMost(timings, 'suspicionFactorMax', timings, 'peerSilenceRoundsMax', 'the longest round ends with a heartbeat');
  atMost(
    limits,
    'retainedBytesMax',
    limits,
    'retainedForSnapshotBytesMax',
    'a snapshot transfer must retain at least as much log as normal operation',
  );
  atMost(limits, 'keyBytesMax', limits, 'entryBytesMax', 'a command must fit into an entry');
  atMost(limits, 'valueBytesMax', limits, 'entryBytesMax', 'a command must fit into an entry');
  const messages = { compareAndSwap: 2 * limits.valueBytesMax + limits.keyBytesMax, ...limits };
  const { valueBytesMax, pendingBytesPerGroupMax } = limits;
  if (messages.compareAndSwap + COMMAND_HEAD_BYTES > pendingBytesPerGroupMax) {
    const text = `valueBytesMax is ${valueBytesMax} and pendingBytesPerGroupMax is ${pendingBytesPerGroupMax}: a compare-and-swap of two such values must fit; lower the first or raise the second`;
    throw new InvalidSettings(['valueBytesMax', 'pendingBytesPerGroupMax'], text);
  }
  const parts = ['compareAndSwap', 'entryBytesMax', 'messageEntryBytesMax', 'snapshotChunkBytes'] as const;
  for (const name of parts) {
    if (messages[name] <= MESSAGE_BYTES_MAX) continue;
    const setting = name === 'compareAndSwap' ? 'valueBytesMax' : name;
    const text = `${setting} is ${limits[setting]}, too large for messages of at most ${MESSAGE_BYTES_MAX} bytes`;
    throw new InvalidSettings([setting], text);
  }
}

/** The settings for which 0 is valid and turns the feature off. */
const MAY_BE_ZERO = new Set(['retainedEntriesMax', 'forwardHopsMax', 'suspicionStepMs', 'deadAfterMs', 'redisWaitMs']);

function atMost<A extends string, B extends string>(
  lower: Readonly<Record<A, number>>,
  lowerName: A,
  upper: Readonly<Record<B, number>>,
  upperName: B,
  why: string,
): void {
  if (lower[lowerName] <= upper[upperName]) return;
  throw new InvalidSettings(
    [lowerName, upperName],
    `${lowerName} is ${lower[lowerName]} and ${upperName} is ${upper[upperName]}: ${why}; lower the first or raise the second`,
  );
}
