/**
 * Reads one key of a leader's applied state at once, without a read index. Such a _direct read_ is stale if the leader
 * was deposed, so its caller must validate it. The reader declines whenever a linearizable read would wait, or might
 * give another answer:
 *
 * 1. The leader has not applied the log that it had at its election, which may hold acknowledged writes, or its
 *    credit for downtime.
 * 2. The disk is slow, other reads are parked, or the turn's time or bytes are spent.
 * 3. The key is due to expire, and no tick has removed it yet.
 * 4. An intent writes the key. The exception is an intent that is known to have committed: its write is the answer.
 * 5. The storage fails. The ordinary read then fails within the node's loop, where damage stops the node.
 * 6. The group has an exclusive restore.
 *
 * State: the length of the log at the latest election.
 */
import type { Answer, Version, Versioned } from '@kvorum/common';
import { copyBytes, equalBytes } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import type { LogTypes } from '@kvorum/consensus';
import { invariant } from '@kvorum/consensus';
import type { GroupState } from '../../state/group-state.ts';
import type { Intent } from '../../state/intents/intent-record.ts';
import { keyLock } from '../../state/intents/lock-set.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import type { QueryTime } from '../../state/state-machine.ts';
import type { LogSeat } from '../replication-protocol.ts';
import type { TickSchedule } from '../ticks/tick-schedule.ts';

export interface DirectAnswer {
  readonly found: Versioned | undefined;
  /** For an absent key: no key that the group has removed had a higher version. */
  readonly removedVersionMax: Version | undefined;
  /** If the answer is the write of an intent, which the group has not applied yet: the revision of its commit. */
  readonly decidedAt?: Version;
}

/** Returns the revision at which the intent's home has committed it; undefined unless that is known. */
export type DecisionLookUp = (intent: Intent) => Version | undefined;

type LeaderTime = Pick<TickSchedule<LogTypes>, 'readHorizon' | 'logMs' | 'credit'>;

export class DirectReader {
  readonly #seat: LogSeat;
  readonly #state: GroupState;
  readonly #time: LeaderTime;
  #electedAtIndex = 0;

  constructor(seat: LogSeat, state: GroupState, time: LeaderTime) {
    this.#seat = seat;
    this.#state = state;
    this.#time = time;
  }

  onElected(logLength: number): void {
    this.#electedAtIndex = logLength;
  }

  /** Returns undefined if the reader declines. The replica must lead. */
  read(key: Uint8Array, decisionOf: DecisionLookUp): DirectAnswer | undefined {
    const { coordination, applied, isBeingReplaced } = this.#state;
    if (coordination === undefined || isBeingReplaced || applied.index < this.#electedAtIndex) return undefined;
    if (!this.#time.credit.isCredited || coordination.hasExclusiveRestore) return undefined;
    return this.#seat.readScheduler?.tryNow((nowMs) => {
      const intent = writerOf(key, coordination);
      if (intent === undefined) return this.#readStored(key, nowMs);
      const decidedAt = decisionOf(intent);
      if (decidedAt === undefined) return undefined;
      const answer = this.#readIntent(key, intent, nowMs);
      return answer && extended(answer, { decidedAt });
    });
  }

  #readStored(key: Uint8Array, nowMs: number): DirectAnswer | undefined {
    const { logMs, leaseMs } = this.#state.applied;
    const horizon = this.#time.readHorizon(nowMs);
    const now: QueryTime = horizon === undefined ? { logMs, leaseMs } : { logMs, leaseMs, horizon };
    let answer: Answer;
    try {
      answer = this.#state.query({ type: 'get', key }, now);
    } catch {
      // Rule 5.
      return undefined;
    }
    invariant(answer.type === 'value', 'a get is answered with a value');
    if (now.needsTick === true) return undefined;
    if (answer.found !== undefined) return present(answer.found);
    return { found: undefined, removedVersionMax: this.#removedVersionMax(key) };
  }

  #readIntent(key: Uint8Array, { revision, writes }: Intent, nowMs: number): DirectAnswer | undefined {
    const write = writes.find((each) => equalBytes(each.key, key));
    if (write === undefined) return undefined;
    const { record } = write;
    if (record === undefined) {
      // The group has not counted this removal yet.
      const removedVersionMax = Math.max(revision, this.#removedVersionMax(key));
      return { found: undefined, removedVersionMax };
    }
    // An intent keeps a touch without its value, and its keys do not expire before it finishes.
    const isTouch = record.version !== revision;
    const mayBeDue = record.lease !== undefined || (record.deadlineMs ?? Infinity) <= this.#time.logMs(nowMs);
    return isTouch || mayBeDue ? undefined : present(record);
  }

  #removedVersionMax(key: Uint8Array): Version {
    const answer = this.#state.query({ type: 'removals', key });
    invariant(answer.type === 'removals', 'a query for removals is answered with their bound');
    return answer.versionMax;
  }
}

/** The intent that holds the key's exclusive lock. */
function writerOf(key: Uint8Array, { intents }: CoordinationView): Intent | undefined {
  if (intents.size === 0) return undefined;
  return intents.get(intents.blockerOf({ shared: [keyLock(key)], exclusive: [] }));
}

/** Copies the value, because the caller keeps it beyond this turn. */
function present({ version, value }: Versioned): DirectAnswer {
  return { found: { version, value: copyBytes(value) }, removedVersionMax: undefined };
}
