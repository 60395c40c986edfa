/**
 * The downtime before a start at a cluster version that stores no time stamps. The only member of a group can still
 * measure it, because its own wall clock wrote the header of its last entry. That time counts like a suspension at the
 * finalize.
 *
 * State: that time. Invariant: a write before the finalize discards it, because it must not shorten that write's TTL.
 */
import type { Effects, Entry, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { Batch } from '../../state/batch.ts';
import { isBlank } from '../../state/batch.ts';
import type { GroupState } from '../../state/group-state.ts';
import { entriesAfter } from '../log-view.ts';
import type { LogSeat } from '../replication-protocol.ts';

export class UpgradeDowntime<T extends LogTypes> {
  readonly #seat: LogSeat;
  readonly #state: GroupState;
  #downMs = 0;

  constructor(seat: LogSeat, log: ReplicatedLog<T>, state: GroupState) {
    this.#seat = seat;
    this.#state = state;
    if (seat.countsDowntime() || seat.members.some((member) => member !== seat.self)) return;
    // Another node may have written the entries before a stop-sign.
    const last = entriesAfter(log, 0).findLast(({ kind, payload }) => kind !== 'command' || !isBlank(payload));
    const header = last && this.#batchOf(last)?.header;
    if (header !== undefined) this.#downMs = Math.max(0, Math.floor(seat.wallMs() - header.wallMs));
  }

  /** It is 0 until the finalize, and constant afterwards. */
  get countedMs(): number {
    return this.#downMs > 0 && this.#seat.countsDowntime() ? this.#downMs : 0;
  }

  onEffects({ persist }: Effects<T>): void {
    if (this.#downMs === 0 || this.#seat.countsDowntime()) return;
    const commands = persist?.append?.entries.flatMap((entry) => this.#batchOf(entry)?.commands ?? []) ?? [];
    // A recovered group's last header may be that of a lost member.
    if (commands.some(({ type }) => type === 'execute' || type === 'recover')) this.#downMs = 0;
  }

  #batchOf({ kind, payload }: Entry): Batch | undefined {
    return kind === 'command' && !isBlank(payload) ? this.#state.decode(payload) : undefined;
  }
}
