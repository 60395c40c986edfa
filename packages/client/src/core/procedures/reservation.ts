/**
 * Reserves the keys of a transaction that has had a conflict, so that its next attempt has none. The server's
 * admission/reservations.ts has the leader's rules.
 *
 * State: the wanted keys, and the current attempt's booking of them in each group. Invariants: groups are reserved in
 * ascending order, so transactions do not wait for each other in a cycle; no failure of a reservation fails the
 * transaction.
 *
 * A wide transaction would lose its first groups before it reached the last. So whenever it has got the group that it
 * waited for, it asks all later ones at once. It does not renew those behind the next group that makes it wait.
 */
import type { AtomicCommand, Layout } from '@kvorum/common';
import { bytesToMapKey, groupOfKey, KvorumError } from '@kvorum/common';
import type { GroupAddress, ReserveCommand } from '@kvorum/common/internal';
import { addressOf, extended, groupsOfSteps, NARROW, RESERVATION_MS, RESERVED_KEYS_MAX } from '@kvorum/common/internal';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Operation } from '../state/task.ts';
import type { RequestCore } from './requests.ts';
import { submitting } from './requests.ts';
import type { Action, Steps } from '../steps/steps.ts';
import { performAll } from '../steps/steps.ts';

interface Booking {
  /** A split ends the booking. */
  readonly address: GroupAddress;
  readonly command: ReserveCommand & { readonly reads: Uint8Array[]; readonly writes: Uint8Array[] };
  /** When the booking was granted; -Infinity if it is not granted. */
  grantedMs: number;
  /** Whether the group's leader may hold the reservation, so that it must be released. */
  isOpen: boolean;
}

/** The age from which a grant is renewed before the attempt, which then has most of `RESERVATION_MS` in every group. */
const FRESH_MS = 100;
/** The timeout of one request. It outlasts an election. */
const REQUEST_MS = 2000;

export class Reservation {
  readonly #ports: Pick<ClientPorts, 'clock' | 'random'>;
  readonly #core: RequestCore;
  readonly #wanted = new Map<string, { readonly key: Uint8Array; readonly isWritten: boolean }>();
  #id: number | undefined;
  #bookings: Booking[] = [];
  #acquiredMs = Infinity;
  /** The attempts that outlasted their reservation. After the nth, the next 2^n - 1 attempts reserve nothing. */
  #overruns = 0;
  #skips = 0;

  constructor(ports: Pick<ClientPorts, 'clock' | 'random'>, core: RequestCore) {
    this.#ports = ports;
    this.#core = core;
  }

  get isWanted(): boolean {
    return this.#wanted.size > 0;
  }

  /**
   * Adds keys for the later attempts. The earlier ones stay, because an attempt may use other keys than the one before.
   */
  want(reads: readonly Uint8Array[], writes: readonly Uint8Array[]): void {
    if (this.#wanted.size + reads.length + writes.length > RESERVED_KEYS_MAX) this.#wanted.clear();
    for (const key of reads) {
      const name = bytesToMapKey(key);
      if (!this.#wanted.has(name)) this.#wanted.set(name, { key, isWritten: false });
    }
    for (const key of writes) this.#wanted.set(bytesToMapKey(key), { key, isWritten: true });
  }

  /**
   * Lets the next attempt reserve although earlier ones have outlasted their reservations. Its caller will `prolong`
   * it.
   */
  insist(): void {
    this.#skips = 0;
  }

  /**
   * Returns when the wanted keys are reserved, or cannot be. `release` must follow the attempt. Each reply calls
   * `onAnswer`.
   */
  *acquire(onAnswer?: () => void): Steps<void> {
    const { clock, random } = this.#ports;
    const { layout } = this.#core;
    this.#skips -= 1;
    if (this.#skips >= 0 || layout === undefined) return;
    this.#id = (random.nextUint32() >>> 16) * 2 ** 32 + random.nextUint32();
    const bookings = divide(layout, this.#wanted.values());
    this.#bookings = bookings;
    const isWide = bookings.length > NARROW.partitionsMax;
    for (let next = 0, end = 1; ;) {
      const staleMs = clock.monotonicMs() - FRESH_MS;
      const isStale = ({ grantedMs }: Booking): boolean => grantedMs < staleMs;
      // The final round renews all bookings or none, because renewing only some would let the others go stale in turn.
      const due =
        next < bookings.length ? bookings.slice(0, end).filter(isStale) : bookings.some(isStale) ? bookings : [];
      if ((yield* performAll(due.map((booking) => this.#ask(booking, onAnswer)))).includes(false)) return;
      const first = bookings.findIndex(({ grantedMs }) => grantedMs === -Infinity);
      if (first < 0 && next === bookings.length) break;
      // Renewing a wide transaction's bookings takes so long that they would be no fresher.
      if (first < 0 && isWide) break;
      next = first < 0 ? bookings.length : first;
      end = isWide && next === end ? bookings.length : next + 1;
      for (const booking of bookings.slice(next)) booking.grantedMs = -Infinity;
    }
    this.#acquiredMs = clock.monotonicMs();
  }

  /** Returns the operation tagged with the current reservation, if there is one. */
  within<Each extends Operation>(operation: Each): Each {
    return this.#id === undefined ? operation : extended(operation, { reservation: this.#id });
  }

  /**
   * Marks a commit whose sender will reserve after a rejection. Across groups, it then yields to a holder instead of
   * opening gaps.
   */
  yielding(command: AtomicCommand): AtomicCommand {
    return Object.assign(command, { yields: true });
  }

  /** Records that the commit has been answered, and so has ended the reservation in its groups. */
  onCommit(command: AtomicCommand): void {
    if (this.#id === undefined) return;
    const groups = groupsOfSteps(this.#core.layout as Layout, command);
    for (const booking of this.#bookings) booking.isOpen &&= !groups.has(booking.address.group);
  }

  /** Extends the reservation, without waiting for the answers. The writes that wait for it pass first. */
  renew(): void {
    for (const { address, command, grantedMs } of this.#bookings)
      if (grantedMs > -Infinity) this.#tell(address, command, RESERVATION_MS);
  }

  /** Like `renew`, but no write passes. */
  prolong(): void {
    if (this.#acquiredMs === Infinity) return;
    this.#acquiredMs = this.#ports.clock.monotonicMs();
    for (const { address, command } of this.#bookings)
      this.#tell(address, { ...command, reads: [], writes: [], prolongs: true }, REQUEST_MS);
  }

  /**
   * Adds up to `RESERVED_KEYS_MAX` keys to the acquired reservation, without waiting for their holders. `prolong` keeps
   * them.
   */
  *widen(keys: readonly Uint8Array[]): Steps<void> {
    const layout = this.#core.layout as Layout;
    if (this.#id === undefined) return;
    const added = divide(
      layout,
      keys.map((key) => ({ key, isWritten: true })),
    );
    const isBooked = ({ group, splits }: GroupAddress): boolean =>
      this.#bookings.some(({ address }) => address.group === group && address.splits === splits);
    this.#bookings.push(...added.filter(({ address }) => !isBooked(address)));
    for (const booking of added) Object.assign(booking.command, { prolongs: true });
    this.#acquiredMs = this.#ports.clock.monotonicMs();
    yield* performAll(added.map((booking) => this.#ask(booking)));
  }

  release(): void {
    for (const { address, command, isOpen } of this.#bookings.splice(0))
      if (isOpen) this.#tell(address, { type: 'reserve', key: command.key, reads: [], writes: [] }, RESERVATION_MS);
    if (this.#ports.clock.monotonicMs() - this.#acquiredMs > RESERVATION_MS - FRESH_MS) {
      this.#overruns += 1;
      this.#skips = 2 ** this.#overruns - 1;
    }
    [this.#id, this.#acquiredMs] = [undefined, Infinity];
  }

  /** Sends a command of the current reservation, and ignores its outcome. */
  #tell(address: GroupAddress, command: ReserveCommand, timeoutMs: number): void {
    this.#core.submit(this.within(command), timeoutMs, () => undefined, undefined, address);
  }

  /** Asks a group to reserve the keys of its booking. The result is false if it cannot be reserved. */
  #ask(booking: Booking, onAnswer?: () => void): Action<boolean> {
    return (timeoutMs, done) => {
      booking.isOpen = true;
      const submit = submitting(this.#core, this.within(booking.command), { address: booking.address });
      return submit(Math.min(timeoutMs, REQUEST_MS), (outcome) => {
        const result =
          outcome instanceof KvorumError || outcome.reply.type !== 'result' ? undefined : outcome.reply.result;
        const state = result?.type === 'reserved' ? result.state : 'ended';
        if (!(outcome instanceof KvorumError)) onAnswer?.();
        booking.grantedMs = state === 'granted' ? this.#ports.clock.monotonicMs() : -Infinity;
        done(state !== 'ended');
      });
    };
  }
}

/** Returns the bookings in the order of their groups. */
function divide(layout: Layout, keys: Iterable<{ readonly key: Uint8Array; readonly isWritten: boolean }>): Booking[] {
  const bookings: Booking[] = [];
  for (const { key, isWritten } of keys) {
    const group = groupOfKey(layout, key);
    const command: Booking['command'] = { type: 'reserve', key, reads: [], writes: [] };
    const booking = (bookings[group] ??= {
      address: addressOf(layout, group),
      command,
      grantedMs: -Infinity,
      isOpen: false,
    });
    booking.command[isWritten ? 'writes' : 'reads'].push(key);
  }
  return bookings.filter(Boolean);
}
