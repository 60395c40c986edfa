/**
 * The keys that transactions have reserved at this leader, and the writes that wait for them. A reservation only spares
 * its transaction a conflict, because the commit still checks every version. So it is not logged, and it may be lost at
 * any time.
 *
 * 1. Reservations that conflict become active in order of arrival.
 * 2. An active reservation delays new writes of its keys. It is granted once the earlier writes and intents have
 *    finished. It ends with the commit of its transaction, or `RESERVATION_MS` after the grant. It waits for the grant
 *    at most as long.
 * 3. The waiting writes go before the next reservation, so a write waits for one holder at most, and never beyond
 *    `WAIT_MS_MAX`.
 * 4. While a reservation is queued, its client repeats the request every `POLL_MS`. A reservation without a pending
 *    request keeps its place but is skipped, so those of a paused client delay nobody.
 * 5. A transaction that waits for another group renews its granted reservations. Each then lets the waiting writes pass
 *    and keeps its place, for up to `RENEWALS_MS_MAX`.
 * 6. Reads wait for intents, so a transaction that has intents in other groups never waits: its prepare names a
 *    reservation, and is refused. A transaction without intents waits `BRIEF_MS`. After a refusal, the coordinator asks
 *    for gaps (reservation-gaps.ts).
 * 7. The commands of a batch that need not wait proceed at once, and the client resends the others.
 * 8. A large transaction prolongs its reservation, and may add keys to it (prolongations.ts). Their writes are refused,
 *    and the clients retry.
 *
 * State: the reservations and the waiting writes in order of arrival, and the keys of both.
 */
import type { Command, ExecuteRequest, GroupRequest, Served } from '@kvorum/common';
import type { Reserved } from '@kvorum/common/internal';
import { RESERVATION_MS } from '@kvorum/common/internal';
import { mark } from '../../support/marks.ts';
import { refusalOf } from '../../messages/replies.ts';
import { CONFLICT } from '../../state/commands/conflicts.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import type { Locks, NamedLocks } from '../../state/intents/lock-set.ts';
import { keyLock, LockUnion } from '../../state/intents/lock-set.ts';
import type { Invariants } from '../../state/invariants.ts';
import { Prolongations } from './prolongations.ts';
import { refusePart } from './refuse-part.ts';
import type { LogSeat } from '../replication-protocol.ts';
import { ReservationGaps } from './reservation-gaps.ts';
import { soleCommand } from '../../messages/sole-command.ts';
import type { NextStage, Waiter } from '../../messages/waiter.ts';
import { commandsOf, conditionallyWrittenBy, exclusively, writtenBy, writtenByCommand } from './written-keys.ts';

export interface ReservationHost {
  /** The requests that have passed and are not answered yet. */
  inFlight(): GroupRequest[];
  served(): Served;
  /** Schedules a step of the replica, which calls `advance` before and after it. */
  wake(): void;
}

type Seat = Pick<LogSeat, 'clock' | 'settings' | 'limits' | 'prolongations'>;

interface Reservation {
  readonly locks: NamedLocks;
  readonly session: number;
  readonly bytes: number;
  state: 'queued' | 'active' | 'granted';
  /** When the reservation ends. Each request postpones this while it is queued. */
  endsAtMs: number;
  /** The time after which a renewed reservation loses its place in the queue. */
  renewableUntilMs: number;
  poll: { readonly waiter: Waiter; readonly endsAtMs: number } | undefined;
}

interface Write {
  readonly request: ExecuteRequest;
  readonly waiter: Waiter;
  readonly next: NextStage;
  readonly locks: readonly Locks[];
  readonly isPrepare: boolean;
  /** When it stops waiting. A prepare is then refused (rule 6), and another write passes. */
  readonly dueMs: number;
}

/**
 * How long the request of a queued reservation is held: well below the time after which a client or a forwarding node
 * resends it.
 */
const POLL_MS = 200;
/**
 * How long a queued reservation keeps its place. A transaction that starts over in one group needs those in the others
 * when it returns.
 */
const PLACE_MS = 30_000;
const RENEWALS_MS_MAX = 5000;
/** The longest wait of a write. Only a reservation whose grant was slow lasts that long. */
const WAIT_MS_MAX = 950;
/** The longest wait of a prepare. Most reservations end sooner. */
const BRIEF_MS = 50;
/** The size of the reservations, per share (group-limits.ts). The one that reaches it is the last to be admitted. */
const RESERVED_BYTES_MAX = 1024 * 1024;
/** Each new reservation visits all others, so their number does not grow with the shares. */
const RESERVATIONS_MAX = 16_384;
const SESSION_SHARE = 1 / 4;

const IN_CONFLICT = refusalOf(CONFLICT);
const WAITS = { code: 'busy', message: 'a transaction has reserved the key; retry later' } as const;
const HELD = refusalOf(WAITS);

export class Reservations {
  /** True from a request that names a reservation until `advance` finds nothing left. */
  isActive = false;
  readonly #state: CoordinationView;
  readonly #seat: Seat;
  readonly #host: ReservationHost;
  /** The reservations, keyed by principal and id. */
  readonly #reservations = new Map<string, Reservation>();
  readonly #gaps: ReservationGaps;
  readonly #prolongations: Prolongations;
  #writes: Write[] = [];
  #writeBytes = 0;
  /** The keys of the reservations that are not queued. */
  #reserved = new LockUnion();
  /** The keys of the waiting writes. */
  #awaited = new LockUnion();

  constructor(state: CoordinationView, seat: Seat, host: ReservationHost) {
    this.#state = state;
    this.#seat = seat;
    this.#host = host;
    this.#gaps = new ReservationGaps(seat.limits, seat.settings.limits.keyBytesMax);
    this.#prolongations = new Prolongations(seat.limits, seat.prolongations ?? { bytes: 0 });
  }

  get isEmpty(): boolean {
    return this.#reservations.size + this.#writes.length + this.#gaps.size + this.#prolongations.size === 0;
  }

  /** Returns false if the request may pass now. Otherwise it is answered, or handed to `next` later or in part. */
  take(request: ExecuteRequest, waiter: Waiter, next: NextStage): boolean {
    if (request.reservation === undefined) return !this.isEmpty && this.#delay(request, waiter, next);
    this.isActive = true;
    const name = `${request.principal ?? 0} ${request.reservation}`;
    const command = soleCommand(request)?.decode();
    this.#host.wake();
    if (command?.type !== 'reserve') {
      this.#end(name);
      this.#gaps.onUsed(name, this.#seat.clock.monotonicMs());
      return this.#delay(request, waiter, next);
    }
    const locks = { shared: command.reads.map(keyLock), exclusive: command.writes.map(keyLock) };
    // Only a coordinator has no session.
    if (request.session === 0) this.#gaps.open(name, locks, () => this.#reply(waiter, 'granted'));
    else if (command.prolongs) this.#prolong(name, locks.exclusive, waiter);
    else this.#reserve(name, locks, request, waiter);
    return true;
  }

  /**
   * Expires, activates and grants reservations, and releases the writes that may run. Returns the time of the next
   * deadline.
   */
  advance(): number {
    const nowMs = this.#seat.clock.monotonicMs();
    for (const [name, reservation] of this.#reservations) {
      if (nowMs >= reservation.endsAtMs) {
        if (reservation.state !== 'queued') mark('reservation-expired');
        this.#end(name);
      } else if (reservation.poll?.waiter.isAbandoned?.() === true || nowMs >= pollEndOf(reservation))
        this.#answer(reservation, 'waiting');
    }
    const prolongationEndsMs = this.#prolongations.expire(nowMs);
    this.#passWrites(nowMs);
    const gaps = this.#gaps.advance(this.#reserved, nowMs);
    this.#activate(gaps.kept, nowMs);
    this.#grant(nowMs);
    this.#state.invariants.audit(this);
    this.isActive = !this.isEmpty;
    let nextMs = Math.min(gaps.nextMs, prolongationEndsMs);
    for (const reservation of this.#reservations.values())
      nextMs = Math.min(nextMs, reservation.endsAtMs, pollEndOf(reservation));
    return this.#writes.reduce((first, { dueMs }) => Math.min(first, dueMs), nextMs);
  }

  audit(invariants: Invariants): void {
    const reserved = new LockUnion();
    for (const { state, locks } of this.#reservations.values()) {
      if (state === 'queued') continue;
      invariants.check(!reserved.conflictsWith(locks), 'active reservations do not conflict');
      reserved.add(locks);
      for (const key of [...locks.shared, ...locks.exclusive])
        invariants.check(
          this.#isTaken({ shared: [], exclusive: [key] }, false),
          'an active reservation holds its keys',
        );
    }
  }

  /** Ends all reservations and passes the waiting writes to the replica, which no longer leads and so refuses them. */
  clear(): void {
    for (const name of this.#reservations.keys()) this.#end(name);
    this.#prolongations.expire(Infinity);
    this.#passWrites(-Infinity);
    this.#gaps.clear();
  }

  #reserve(name: string, locks: NamedLocks, { session, commands }: ExecuteRequest, waiter: Waiter): void {
    const nowMs = this.#seat.clock.monotonicMs();
    const isWanted = locks.shared.length + locks.exclusive.length > 0;
    const earlier = this.#reservations.get(name);
    if (!isWanted || (earlier?.state === 'granted' && nowMs >= earlier.renewableUntilMs)) this.#end(name);
    let reservation = this.#reservations.get(name);
    if (reservation === undefined) {
      if (!isWanted || !this.#makeRoom(session, commands.weight)) return this.#reply(waiter, 'ended');
      reservation = {
        locks,
        session,
        bytes: commands.weight,
        state: 'queued',
        endsAtMs: 0,
        renewableUntilMs: Infinity,
        poll: undefined,
      };
      this.#reservations.set(name, reservation);
      this.#gaps.forgetLosses(session, locks.exclusive, nowMs);
    } else if (reservation.state === 'granted') {
      mark('reservation-renewed');
      reservation.state = 'queued';
      this.#collectReserved();
    }
    this.#answer(reservation, 'waiting');
    reservation.poll = { waiter, endsAtMs: nowMs + POLL_MS };
    if (reservation.state === 'queued') reservation.endsAtMs = nowMs + PLACE_MS;
  }

  /** Prolongs the reservation of a large transaction, and adds keys to it (rule 8). */
  #prolong(name: string, added: readonly string[], waiter: Waiter): void {
    const { clock, settings } = this.#seat;
    const reservation = this.#reservations.get(name);
    const granted = reservation?.state === 'granted' ? reservation : undefined;
    const keys = added.concat(granted?.locks.exclusive ?? []);
    const endsAtMs = this.#prolongations.prolong(
      name,
      keys,
      clock.monotonicMs(),
      settings.limits.pendingBytesPerNodeMax / 2,
    );
    if (granted !== undefined) granted.endsAtMs = endsAtMs ?? granted.endsAtMs;
    // End all gaps, or their coordinators would wait for this long reservation until their clients time out.
    if (granted !== undefined) this.#gaps.clear();
    this.#reply(waiter, endsAtMs === undefined ? 'ended' : 'granted');
  }

  /** Returns whether another reservation fits. At a limit, it first drops the queued ones that have no request. */
  #makeRoom(session: number, bytes: number): boolean {
    const { limits } = this.#seat;
    const bytesMax = Math.min(limits.share(RESERVED_BYTES_MAX), limits.reservationBytesMax - bytes);
    const isBelow = (fraction: number, reservations: readonly Reservation[]): boolean =>
      reservations.length < fraction * RESERVATIONS_MAX && bytesOf(reservations) < fraction * bytesMax;
    const hasRoom = (): boolean => {
      const all = [...this.#reservations.values()];
      const own = all.filter((each) => each.session === session);
      return isBelow(1, all) && isBelow(SESSION_SHARE, own);
    };
    if (hasRoom()) return true;
    for (const [name, { state, poll }] of this.#reservations)
      if (state === 'queued' && poll === undefined) this.#end(name);
    return hasRoom();
  }

  /** Returns false if the write may pass now. */
  #delay(request: ExecuteRequest, waiter: Waiter, next: NextStage): boolean {
    const nowMs = this.#seat.clock.monotonicMs();
    const commands = commandsOf(request);
    const [command] = commands as [Command];
    // A holder may be waiting for the end of this part's transaction.
    if (command.type === 'prepare' && command.kind === 'part') return false;
    const locks = commands.map(writtenByCommand);
    const isProlonged = locks.map((each) => this.#prolongations.blocks(each));
    // A commit goes before the writes that have waited for it.
    const isBlocked = locks.map(
      (each, place) => isProlonged[place] === true || this.#isTaken(each, request.reservation === undefined),
    );
    commands.forEach((command, place) => {
      if (isBlocked[place] !== true) this.#gaps.forgetLosses(request.session, conditionallyWrittenBy(command), nowMs);
    });
    if (!isBlocked.includes(true)) return false;
    // The transaction's own intent already holds its place, and the reservation waits for that intent.
    if (command.type === 'decide' && this.#meetsIntent(exclusively([...command.checks, ...command.operations])))
      return false;
    const isPrepare = command.type === 'prepare';
    if (isProlonged.includes(true) && !isBlocked.includes(false)) waiter.reply(HELD);
    // Rule 6. A prepare without an age was sent together with the others.
    else if (
      command.type === 'decide' ||
      (isPrepare && (command.ageMs === undefined || request.reservation !== undefined))
    )
      waiter.reply(IN_CONFLICT);
    else if (isBlocked.includes(false)) next(...refusePart(request, waiter, isBlocked, WAITS));
    else if (this.#writeBytes >= this.#seat.limits.pendingBytesMax) waiter.reply(refusalOf(WAITS));
    else {
      mark('waited-for-reservation');
      for (const key of new Set(commands.flatMap(conditionallyWrittenBy)))
        this.#gaps.onLoss(request.session, key, nowMs);
      const dueMs = nowMs + (isPrepare ? BRIEF_MS : WAIT_MS_MAX);
      this.#keepWaiting({ request, waiter, next, locks, isPrepare, dueMs });
      if (isPrepare) this.#host.wake();
    }
    return true;
  }

  /** Rule 3. */
  #passWrites(nowMs: number): void {
    const writes = this.#writes;
    [this.#writes, this.#writeBytes, this.#awaited] = [[], 0, new LockUnion()];
    for (const write of writes) {
      const { request, waiter, next, locks, isPrepare, dueMs } = write;
      const isBlocked = locks.some((each) => this.#isTaken(each));
      if (locks.some((each) => this.#prolongations.blocks(each))) waiter.reply(HELD);
      else if (isBlocked && nowMs < dueMs) this.#keepWaiting(write);
      else if (isBlocked && isPrepare) waiter.reply(IN_CONFLICT);
      else next(request, waiter);
    }
  }

  #keepWaiting(write: Write): void {
    this.#writes.push(write);
    this.#writeBytes += write.request.commands.weight;
    for (const locks of write.locks) this.#awaited.add(locks);
  }

  /**
   * Activates queued reservations (rules 1 and 4). `earlier` has the keys of the gaps, and gets those of the
   * reservations that stay queued.
   */
  #activate(earlier: LockUnion, nowMs: number): void {
    for (const reservation of this.#reservations.values()) {
      const { state, poll, locks } = reservation;
      if (state !== 'queued' || poll === undefined) continue;
      if (this.#isTaken(locks) || earlier.conflictsWith(locks)) earlier.add(locks);
      else {
        reservation.state = 'active';
        reservation.endsAtMs = nowMs + RESERVATION_MS;
        reservation.renewableUntilMs = Math.min(reservation.renewableUntilMs, nowMs + RENEWALS_MS_MAX);
        this.#reserved.add(locks);
      }
    }
  }

  /** Rule 2. */
  #grant(nowMs: number): void {
    const asking = [...this.#reservations.values()].filter(({ state, poll }) => state === 'active' && poll);
    if (asking.length === 0) return;
    const inFlight = new LockUnion();
    for (const locks of this.#host.inFlight().flatMap(writtenBy)) inFlight.add(locks);
    for (const reservation of asking) {
      if (inFlight.conflictsWith(reservation.locks) || this.#meetsIntent(reservation.locks)) continue;
      reservation.state = 'granted';
      reservation.endsAtMs = nowMs + RESERVATION_MS;
      this.#answer(reservation, 'granted');
    }
  }

  #isTaken(locks: Locks, byWrites = true): boolean {
    return this.#reserved.conflictsWith(locks) || (byWrites && this.#awaited.conflictsWith(locks));
  }

  #meetsIntent(locks: NamedLocks): boolean {
    return this.#state.intents.blockerOf(locks) < Infinity;
  }

  #end(name: string): void {
    this.#prolongations.end(name);
    const reservation = this.#reservations.get(name);
    if (reservation === undefined) return;
    this.#reservations.delete(name);
    if (reservation.state !== 'queued') this.#collectReserved();
    this.#answer(reservation, 'ended');
  }

  #collectReserved(): void {
    this.#reserved = new LockUnion();
    for (const { state, locks } of this.#reservations.values()) if (state !== 'queued') this.#reserved.add(locks);
  }

  #answer(reservation: Reservation, state: Reserved['state']): void {
    const { poll } = reservation;
    reservation.poll = undefined;
    if (poll !== undefined) this.#reply(poll.waiter, state);
  }

  #reply(waiter: Waiter, state: Reserved['state']): void {
    waiter.reply({ type: 'results', results: [{ type: 'reserved', state }], served: this.#host.served() });
  }
}

/**
 * When the pending request is answered with `waiting`. An active reservation keeps its request. After `waiting`, the
 * client would renew its other groups, and wait for their writes again.
 */
function pollEndOf({ state, poll }: Reservation): number {
  return state === 'queued' && poll !== undefined ? poll.endsAtMs : Infinity;
}

function bytesOf(reservations: readonly Reservation[]): number {
  return reservations.reduce((sum, { bytes }) => sum + bytes, 0);
}
