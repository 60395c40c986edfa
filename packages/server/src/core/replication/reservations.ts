/**
 * The keys that transactions have reserved at this leader, and the writes that wait for them. A reservation only spares its transaction
 * a conflict, because the commit still checks every version. So it is not logged, and it may be lost at any time.
 *
 * 1. Reservations that conflict become active in order of arrival.
 * 2. An active reservation holds back new writes of its keys. It is granted once the earlier writes and intents have finished. It ends
 *    with the commit of its transaction, or after `RESERVATION_MS`.
 * 3. The waiting writes go before the next reservation, so no write waits longer than that.
 * 4. A client repeats its request every `POLL_MS`. A reservation without a request keeps its place but is passed over, so the waiting
 *    reservations of a client that has paused delay nobody.
 * 5. A transaction that waits for another group renews its granted reservations. Each then lets the waiting writes pass and keeps its
 *    place, for up to `TURN_MS_MAX`.
 * 6. Reads wait for intents, so a transaction across groups, which may have some, waits only `BRIEF_MS`. Then it asks for gaps.
 * 7. Of a batch, the commands that need not wait go on at once, and the client resends the others.
 *
 * State: the reservations and the waiting writes in order of arrival, and the keys of both.
 */
import type { Command, ExecuteRequest, GroupRequest, Served } from '@kvorum/common';
import type { Reserved } from '@kvorum/common/internal';
import { RESERVATION_MS } from '@kvorum/common/internal';
import { mark } from '../marks.ts';
import { refusal } from '../replies.ts';
import { CONFLICT } from '../state/commands/conflicts.ts';
import type { CoordinationView } from '../state/coordination-machine.ts';
import type { Locks, NamedLocks } from '../state/intents/lock-set.ts';
import { keyLock, LockUnion } from '../state/intents/lock-set.ts';
import { refusePart } from './refuse-part.ts';
import type { ReplicaSeat } from './replication-protocol.ts';
import { ReservationGaps } from './reservation-gaps.ts';
import { soleCommand } from './sole-command.ts';
import type { Waiter } from './waiter.ts';
import { commandsOf, conditionallyWrittenBy, exclusively, writtenBy, writtenByCommand } from './written-keys.ts';

export interface ReservationHost {
  /** The requests that have passed and are not answered yet. */
  inFlight(): GroupRequest[];
  pass(request: GroupRequest, waiter: Waiter): void;
  served(): Served;
  /** Has the replica take a step, around which it calls `advance`. */
  wake(): void;
}

interface Reservation {
  readonly locks: NamedLocks;
  readonly session: number;
  readonly bytes: number;
  state: 'queued' | 'active' | 'granted';
  /** When it ends. Each request postpones this while it is queued. */
  endsAtMs: number;
  /** From then on, a renewal loses its place. */
  turnEndsAtMs: number;
  poll: { readonly waiter: Waiter; readonly endsAtMs: number } | undefined;
}

interface Write {
  readonly request: ExecuteRequest;
  readonly waiter: Waiter;
  readonly locks: readonly Locks[];
  /** When a prepare stops waiting (rule 6); Infinity for other writes. */
  readonly refusedAtMs: number;
}

/** Well below the time after which a client or a forwarding node sends a request again. */
const POLL_MS = 200;
/** A transaction that has lost its turn in one group must find its places in the others when it returns. */
const PLACE_MS = 30_000;
const TURN_MS_MAX = 5000;
/** Most reservations end sooner. */
const BRIEF_MS = 50;
/** These bound the work of `advance`. The reservation that reaches one is the last to be admitted. */
const RESERVED_BYTES_MAX = { group: 1024 * 1024, session: 256 * 1024 };

const IN_CONFLICT = refusal(CONFLICT.code, CONFLICT.message);
const WAITS = { code: 'busy', message: 'a transaction has reserved the key; retry later' } as const;

export class Reservations {
  readonly #state: CoordinationView;
  readonly #seat: Pick<ReplicaSeat, 'clock' | 'settings'>;
  readonly #host: ReservationHost;
  /** By principal and id. */
  readonly #reservations = new Map<string, Reservation>();
  readonly #gaps = new ReservationGaps();
  #writes: Write[] = [];
  #writeBytes = 0;
  /** The keys of the reservations that are not queued. */
  #reserved = new LockUnion();
  /** The keys of the waiting writes. */
  #awaited = new LockUnion();

  constructor(state: CoordinationView, seat: Pick<ReplicaSeat, 'clock' | 'settings'>, host: ReservationHost) {
    this.#state = state;
    this.#seat = seat;
    this.#host = host;
  }

  get isEmpty(): boolean {
    return this.#reservations.size + this.#writes.length + this.#gaps.size === 0;
  }

  /** Returns false if the request concerns no reservation, and may pass. */
  take(request: ExecuteRequest, waiter: Waiter): boolean {
    if (request.reservation === undefined) return !this.isEmpty && this.#holdBack(request, waiter);
    const name = `${request.principal ?? 0} ${request.reservation}`;
    const command = soleCommand(request)?.decode();
    this.#host.wake();
    if (command?.type !== 'reserve') {
      this.#end(name);
      this.#gaps.onUsed(name, this.#seat.clock.monotonicMs());
      return this.#holdBack(request, waiter);
    }
    const locks = { shared: command.reads.map(keyLock), exclusive: command.writes.map(keyLock) };
    // Only a coordinator has no session.
    if (request.session === 0) this.#gaps.open(name, locks, () => this.#reply(waiter, 'granted'));
    else this.#reserve(name, locks, request, waiter);
    return true;
  }

  /** Does what is due. Returns the time of the next deadline. */
  advance(): number {
    const nowMs = this.#seat.clock.monotonicMs();
    for (const [name, reservation] of this.#reservations) {
      if (nowMs >= reservation.endsAtMs) {
        if (reservation.state !== 'queued') mark('reservation-expired');
        this.#end(name);
      } else if (reservation.poll?.waiter.isAbandoned?.() === true || nowMs >= (reservation.poll?.endsAtMs ?? Infinity))
        this.#answer(reservation, 'waiting');
    }
    this.#passWrites(nowMs);
    const gaps = this.#gaps.advance(this.#reserved, nowMs);
    this.#activate(gaps.kept, nowMs);
    this.#grant();
    let { nextMs } = gaps;
    for (const { endsAtMs, poll } of this.#reservations.values())
      nextMs = Math.min(nextMs, endsAtMs, poll?.endsAtMs ?? Infinity);
    return this.#writes.reduce((first, { refusedAtMs }) => Math.min(first, refusedAtMs), nextMs);
  }

  /** Ends all reservations and passes the waiting writes to the replica, which no longer leads and so refuses them. */
  clear(): void {
    for (const name of this.#reservations.keys()) this.#end(name);
    this.#passWrites(-Infinity);
    this.#gaps.clear();
  }

  #reserve(name: string, locks: NamedLocks, { session, commands }: ExecuteRequest, waiter: Waiter): void {
    const nowMs = this.#seat.clock.monotonicMs();
    const isWanted = locks.shared.length + locks.exclusive.length > 0;
    const earlier = this.#reservations.get(name);
    if (!isWanted || (earlier?.state === 'granted' && nowMs >= earlier.turnEndsAtMs)) this.#end(name);
    let reservation = this.#reservations.get(name);
    if (reservation === undefined) {
      if (!isWanted || !this.#makeRoom(session)) return this.#reply(waiter, 'ended');
      reservation = {
        locks,
        session,
        bytes: commands.weight,
        state: 'queued',
        endsAtMs: 0,
        turnEndsAtMs: Infinity,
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

  /** Returns whether another reservation fits. At a limit, it first drops the queued ones that have no request. */
  #makeRoom(session: number): boolean {
    const hasRoom = (): boolean => {
      const all = [...this.#reservations.values()];
      const own = all.filter((each) => each.session === session);
      return bytesOf(all) < RESERVED_BYTES_MAX.group && bytesOf(own) < RESERVED_BYTES_MAX.session;
    };
    if (hasRoom()) return true;
    for (const [name, { state, poll }] of this.#reservations)
      if (state === 'queued' && poll === undefined) this.#end(name);
    return hasRoom();
  }

  /** Returns false if the write may pass now. */
  #holdBack(request: ExecuteRequest, waiter: Waiter): boolean {
    const nowMs = this.#seat.clock.monotonicMs();
    const commands = commandsOf(request);
    const locks = commands.map(writtenByCommand);
    // A commit goes before the writes that have waited for it.
    const isBlocked = locks.map((each) => this.#isTaken(each, request.reservation === undefined));
    commands.forEach((command, place) => {
      if (isBlocked[place] !== true) this.#gaps.forgetLosses(request.session, conditionallyWrittenBy(command), nowMs);
    });
    if (!isBlocked.includes(true)) return false;
    const [command] = commands as [Command];
    // Its own intent has kept its place, and the reservation waits for that.
    if (command.type === 'decide' && this.#meetsIntent(exclusively([...command.checks, ...command.operations])))
      return false;
    // These hold locks in other groups, taken in no particular order, so waiting could deadlock.
    if (command.type === 'decide' || (command.type === 'prepare' && command.ageMs === undefined))
      waiter.reply(IN_CONFLICT);
    else if (isBlocked.includes(false)) this.#host.pass(...refusePart(request, waiter, isBlocked, WAITS));
    else if (this.#writeBytes >= this.#seat.settings.limits.pendingBytesPerGroupMax)
      waiter.reply(refusal(WAITS.code, WAITS.message));
    else {
      mark('waited-for-reservation');
      for (const key of new Set(commands.flatMap(conditionallyWrittenBy)))
        this.#gaps.onLoss(request.session, key, nowMs);
      this.#keepWaiting({
        request,
        waiter,
        locks,
        refusedAtMs: command.type === 'prepare' ? nowMs + BRIEF_MS : Infinity,
      });
      if (command.type === 'prepare') this.#host.wake();
    }
    return true;
  }

  /** Rule 3. */
  #passWrites(nowMs: number): void {
    const writes = this.#writes;
    [this.#writes, this.#writeBytes, this.#awaited] = [[], 0, new LockUnion()];
    for (const write of writes) {
      const { request, waiter, locks, refusedAtMs } = write;
      if (!locks.some((each) => this.#isTaken(each))) this.#host.pass(request, waiter);
      else if (nowMs < refusedAtMs) this.#keepWaiting(write);
      else waiter.reply(IN_CONFLICT);
    }
  }

  #keepWaiting(write: Write): void {
    this.#writes.push(write);
    this.#writeBytes += write.request.commands.weight;
    for (const locks of write.locks) this.#awaited.add(locks);
  }

  /** Rules 1 and 4. `earlier` has the keys of the gaps, and gets those of the reservations that stay queued. */
  #activate(earlier: LockUnion, nowMs: number): void {
    for (const reservation of this.#reservations.values()) {
      const { state, poll, locks } = reservation;
      if (state !== 'queued' || poll === undefined) continue;
      if (this.#isTaken(locks) || earlier.conflictsWith(locks)) earlier.add(locks);
      else {
        reservation.state = 'active';
        reservation.endsAtMs = nowMs + RESERVATION_MS;
        reservation.turnEndsAtMs = Math.min(reservation.turnEndsAtMs, nowMs + TURN_MS_MAX);
        this.#reserved.add(locks);
      }
    }
  }

  /** Rule 2. */
  #grant(): void {
    const asking = [...this.#reservations.values()].filter(({ state, poll }) => state === 'active' && poll);
    if (asking.length === 0) return;
    const inFlight = new LockUnion();
    for (const locks of this.#host.inFlight().flatMap(writtenBy)) inFlight.add(locks);
    for (const reservation of asking) {
      if (inFlight.conflictsWith(reservation.locks) || this.#meetsIntent(reservation.locks)) continue;
      reservation.state = 'granted';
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

function bytesOf(reservations: readonly Reservation[]): number {
  return reservations.reduce((sum, { bytes }) => sum + bytes, 0);
}
