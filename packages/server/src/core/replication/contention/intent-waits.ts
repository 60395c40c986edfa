/**
 * The requests that wait at a replica until intents have finished. A request gets here after it was refused as blocked,
 * so it has had no effect and can simply run again.
 *
 * 1. A request runs again once no intent conflicts with it.
 * 2. Until it is answered, no prepare may take the locks that it wants, so a stream of transactions starves nobody.
 *    Prepares queue after all other requests, the oldest transaction first, so one that holds locks elsewhere does not
 *    start over in each queue. A prepare that must not wait is refused instead.
 * 3. A request that is blocked by a stale intent holds back no prepare: a home without a quorum must not stop
 *    transactions on other keys.
 * 4. After `WAIT_ROUNDS_MAX` a request runs a last time, and that reply is final.
 * 5. A request does not begin to wait for a stuck intent. Its client's deadline then passes between attempts, when the
 *    outcome is known.
 *
 * State: the waits in the order of rule 2, the locks that they want, and the revisions of the last heartbeat rounds.
 */
import type { GroupReply, GroupRequest, Version } from '@kvorum/common';
import type { PrepareCommand } from '@kvorum/common/internal';
import { mark } from '../../support/marks.ts';
import { refusal, refusalOf } from '../../messages/replies.ts';
import type { Blocked } from '../../state/commands/conflicts.ts';
import { CONFLICT } from '../../state/commands/conflicts.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import type { Locks, NamedLocks } from '../../state/intents/lock-set.ts';
import { LockUnion } from '../../state/intents/lock-set.ts';
import type { LogSeat } from '../replication-protocol.ts';
import { soleCommand } from '../../messages/sole-command.ts';
import type { Waiter } from '../../messages/waiter.ts';

interface Wait {
  readonly request: GroupRequest;
  readonly waiter: Waiter;
  readonly prepare: PrepareCommand | undefined;
  /** When the transaction of a prepare began, by this node's clock. -Infinity for any other request. */
  readonly beganMs: number;
  /** The locks that each blocked command wants, or that the read does. */
  wanted: readonly Locks[];
  /** The oldest conflicting intent; Infinity if there is none, and 0 if that is not known. */
  blocker: Version;
  isRunning: boolean;
  roundsLeft: number;
}

type Seat = Pick<LogSeat, 'clock' | 'stateStorage'>;
/** Hands the request to the replica. If it is blocked again, `waiter` gets that reply. */
type Submit = (request: GroupRequest, waiter: Waiter) => void;

/**
 * The most heartbeat rounds that a request waits: below `forwardRoundsMax`, so that a forwarded request is answered in
 * time, unless this node's rounds are much longer than the sender's.
 */
const WAIT_ROUNDS_MAX = 5;
/** An intent or commit record is stale once it has lasted this many whole heartbeat rounds. */
export const STALE_ROUNDS = 2;
/** The number of rounds after which an intent counts as stuck, usually because its home has no quorum. */
const STUCK_ROUNDS = 10;
const WAITS_MAX = 4096;

export class IntentWaits {
  /** True from the first wait until `release` finds none left. */
  isActive = false;
  readonly #state: CoordinationView;
  readonly #seat: Seat;
  readonly #submit: Submit;
  #waits: Wait[] = [];
  #wanted = new LockUnion();
  readonly #revisions: Version[] = [];

  constructor(state: CoordinationView, seat: Seat, submit: Submit) {
    this.#state = state;
    this.#seat = seat;
    this.#submit = submit;
  }

  /** The intents and commit records up to this revision are stale. */
  get staleUpTo(): Version {
    return this.#revisions[STALE_ROUNDS] ?? 0;
  }

  get isEmpty(): boolean {
    return this.#waits.length === 0;
  }

  get requests(): GroupRequest[] {
    return this.#waits.map(({ request }) => request);
  }

  /** Rule 2. Returns false if the new request may run now. */
  delay(request: GroupRequest, waiter: Waiter): boolean {
    if (this.isEmpty) return false;
    const prepare = prepareIn(request);
    if (prepare === undefined) return false;
    const wanted = this.#locksOf(prepare);
    if (!this.#wanted.conflictsWith(wanted)) return false;
    if (prepare.ageMs === undefined || !this.#add(request, waiter, [wanted])) waiter.reply(refusalOf(CONFLICT));
    return true;
  }

  /** Delivers the reply to `waiter`, unless the request is blocked and can wait. */
  answer(request: GroupRequest, waiter: Waiter, reply: GroupReply): void {
    const wanted = wantedIn(reply);
    if (wanted === undefined) waiter.reply(reply);
    else if (!this.#add(request, waiter, wanted)) waiter.reply(forClient(request, reply));
  }

  /** Runs the requests that no longer have to wait. */
  release(): void {
    this.isActive = !this.isEmpty;
    if (!this.isActive) return;
    this.#wanted = new LockUnion();
    for (const wait of this.#waits) {
      if (!this.#state.intents.has(wait.blocker)) this.#findBlocker(wait);
      const { request, prepare, wanted, blocker } = wait;
      const isStale = blocker <= this.staleUpTo;
      // The other gets of a batch must not wait with the blocked one.
      if (isStale && isBatchOfGets(request)) wait.roundsLeft = 0;
      const isFree = blocker === Infinity && !(prepare !== undefined && this.#wanted.conflictsWith(wanted[0] as Locks));
      if (!wait.isRunning && (isFree || wait.roundsLeft <= 0)) this.#run(wait);
      if (!isStale) for (const locks of wanted) this.#wanted.add(locks);
    }
  }

  /** Whether the last heartbeat round found intents or commit records, or a request waits. */
  get countsRounds(): boolean {
    return this.#revisions.length > 0 || this.#waits.length > 0;
  }

  onHeartbeatRound(revision: Version): void {
    if (this.#state.intents.size + this.#state.decisions.size === 0) this.#revisions.length = 0;
    else if (this.#revisions.unshift(revision) > STUCK_ROUNDS + 1) this.#revisions.pop();
    for (const wait of this.#waits) wait.roundsLeft -= 1;
    this.release();
  }

  /** Refuses the requests that are not running. The replica answers the others. */
  close(message: string): void {
    for (const { isRunning, waiter } of this.#waits) if (!isRunning) waiter.reply(refusal('unavailable', message));
    this.#waits = [];
  }

  /** Returns false if the queue is full, and under rule 5. */
  #add(request: GroupRequest, waiter: Waiter, wanted: readonly Locks[]): boolean {
    const blocker = this.#blockerOf(wanted);
    if (this.#waits.length >= WAITS_MAX || blocker <= (this.#revisions[STUCK_ROUNDS] ?? 0)) return false;
    mark('waited-for-intent');
    this.isActive = true;
    const prepare = prepareIn(request);
    const beganMs = this.#seat.clock.monotonicMs() - (prepare?.ageMs ?? Infinity);
    const wait = {
      request,
      waiter,
      prepare,
      beganMs,
      wanted,
      blocker: blocker === Infinity ? 0 : blocker,
      isRunning: false,
      roundsLeft: WAIT_ROUNDS_MAX,
    };
    this.#waits.splice(this.#waits.findLastIndex((each) => each.beganMs <= beganMs) + 1, 0, wait);
    return true;
  }

  #run(wait: Wait): void {
    const { request, waiter } = wait;
    const isLast = wait.roundsLeft <= 0;
    wait.isRunning = true;
    const reply = (answer: GroupReply): void => {
      const wanted = wantedIn(answer);
      wait.isRunning = false;
      if (wanted !== undefined && !isLast) {
        wait.wanted = wanted;
        wait.blocker = 0;
      } else {
        this.#waits = this.#waits.filter((each) => each !== wait);
        waiter.reply(wanted === undefined ? answer : forClient(request, answer));
      }
    };
    this.#submit(request, { reply, budget: waiter.budget });
  }

  /** For a range this looks at every lock of the group, so it is not repeated while the blocker lasts. */
  #findBlocker(wait: Wait): void {
    // The intent that has finished may have made the checks fail, or pass.
    if (wait.prepare !== undefined && wait.blocker !== Infinity) wait.wanted = [this.#locksOf(wait.prepare)];
    wait.blocker = this.#blockerOf(wait.wanted);
  }

  #blockerOf(wanted: readonly Locks[]): Version {
    return Math.min(...wanted.map((locks) => this.#state.intents.blockerOf(locks)));
  }

  #locksOf(prepare: PrepareCommand): NamedLocks {
    return this.#state.locksOf(prepare, this.#seat.stateStorage.isSlow !== true);
  }
}

/**
 * Undefined unless the whole request was blocked. If some of its commands were executed, their results must not wait.
 */
function wantedIn(reply: GroupReply): readonly Locks[] | undefined {
  if (reply.type !== 'results') return isBlocked(reply) ? [reply.wanted] : undefined;
  const { results } = reply;
  return results.every(isBlocked) ? results.map(({ wanted }) => wanted) : undefined;
}

function isBlocked<Outcome extends { type: string }>(outcome: Outcome): outcome is Outcome & Blocked {
  return outcome.type === 'refused' && 'wanted' in outcome;
}

/** Clients split a batch after `wrong-group`, and turn to the leader after `behind`. */
function forClient(request: GroupRequest, blocked: GroupReply): GroupReply {
  mark('blocked-by-intent');
  if (blocked.type !== 'refused') return blocked;
  const code = isBatchOfGets(request) ? 'wrong-group' : request.type === 'local-read' ? 'behind' : blocked.code;
  return refusalOf({ ...blocked, code });
}

function isBatchOfGets(request: GroupRequest): boolean {
  return 'query' in request && request.query.type === 'gets';
}

function prepareIn(request: GroupRequest): PrepareCommand | undefined {
  const command = request.type === 'execute' && request.session === 0 ? soleCommand(request)?.decode() : undefined;
  return command?.type === 'prepare' ? command : undefined;
}
