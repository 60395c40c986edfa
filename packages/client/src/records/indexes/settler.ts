/**
 * Settles one stored index for all calls and bucket objects of a client. A *round* reads the marks that are newer than
 * those of the last round, reads their records, and lets each waiting call compute their positions with its own
 * function. So a call's answer needs no write. The entries are repaired in the background.
 *
 * State: the result of the last round, that of the running one, and the calls that wait for the next.
 *
 * Invariants:
 * 1. A call relies only on a round that began after the call did.
 * 2. One round runs at a time. It goes on when its calls have given up, and keeps no process alive.
 * 3. A round that cannot remember all unrepaired records forgets everything, so the next one reads all marks again.
 * 4. No mark announces that a duplicate's entry has become free. So a remembered record is repaired again when a call
 *    finds its entry missing, and together with any newer record that wants its entry.
 */
import type { GroupId, KvorumError } from '@kvorum/common';
import type { IndexState } from '@kvorum/common/internal';
import { deadlineMissed } from '../../core/steps/errors.ts';
import { setDeadline, waiting } from '../../core/steps/steps.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { IndexMemory } from './index-memory.ts';
import { KeySource } from './key-source.ts';
import type { Candidate, MarkedRecord, States, Wants } from './unsettled-records.ts';
import { candidatesAmong, lastMarkRead, readMarkedSince } from './unsettled-records.ts';
import { RepairQueue } from './repair-queue.ts';
import { Settled } from './settled.ts';
import type { StoredIndex } from './stored-index.ts';

/** The size of the records that all settlers of one client remember. */
const CLIENT_BYTES_MAX = 64 * 1024 * 1024;
/** How long unrepaired records are remembered before a round reads them again, and tries their repairs again. */
const START_OVER_MS = 60_000;

export interface Settlement {
  readonly states: States;
  /** All records at wanted positions that were marked in `states`, unless their entries have been repaired. */
  readonly candidates: Candidate[];
}

type Outcome = Settlement | { readonly error: unknown };

interface Waiter {
  readonly index: StoredIndex;
  readonly wants: Wants;
  readonly timeoutMs: number;
  readonly candidates: Candidate[];
  readonly finish: (outcome: Outcome) => void;
}

const settlers = new IndexMemory((context) => new Settler(context));

/** A settler may be forgotten, so its users ask for it each time. */
export function settlerOf(context: ClientContext, index: StoredIndex): Settler {
  return settlers.of(context, index);
}

export class Settler {
  readonly #context: ClientContext;
  readonly #repairs: RepairQueue;
  #known = Settled.NOTHING;
  /** What the running round will know at its end. */
  #draft = Settled.NOTHING;
  /** The calls that wait for the next round, and those of the running one. */
  readonly #queued = new Set<Waiter>();
  readonly #served = new Set<Waiter>();
  #isRunning = false;
  /** Whether the last round has failed or has forgotten everything. Another one would then probably do the same. */
  #isStuck = false;
  #startOverMs = 0;

  constructor(context: ClientContext) {
    this.#context = context;
    this.#repairs = new RepairQueue(context, (repaired) => {
      this.#known = this.#known.without(repaired);
      this.#draft = this.#draft.without(repaired);
    });
  }

  /** The result of the last round. It holds for a group as long as the group reports no newer mark. */
  get known(): Settled {
    return this.#known;
  }

  /** Another client may repair a record meanwhile, so the caller must read the entries afterwards. */
  async settle(index: StoredIndex, wants: Wants, options: CallOptions): Promise<Settlement> {
    const { clock } = this.#context;
    const timeoutMs = this.#context.timeoutOf(options);
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const leftMs = (): number => deadlineMs - clock.monotonicMs();
    const wait = waiting<Outcome>((finish) => {
      const waiter = { index, wants, timeoutMs, candidates: [], finish };
      this.#queued.add(waiter);
      if (!this.#isRunning) void this.#run(index);
      return [
        setDeadline(clock, leftMs, () => finish(tooSlow(index))),
        () => this.#queued.delete(waiter),
        () => this.#served.delete(waiter),
      ];
    });
    const outcome = await toPromise(wait, options.signal);
    if ('error' in outcome) throw outcome.error;
    return outcome;
  }

  /** Starts a round without a call, if a group has reported new marks or the unrepaired records are due again. */
  notice(index: StoredIndex, group: GroupId, state: IndexState): void {
    if (this.#isRunning) return;
    const hasNewMarks = state.newestMark > lastMarkRead(this.#known.stateOf(group), state);
    if ((hasNewMarks && !this.#isStuck) || this.#mustStartOver()) void this.#run(index);
  }

  /** Repairs the remembered ones among these records again, because a call has found their entries missing. */
  retry(index: StoredIndex, records: readonly Pick<Candidate, 'key'>[]): void {
    this.#repairs.add(index, this.#idleAmong(records));
  }

  /** The remembered records that no repair is pending for. */
  #idleAmong(records: readonly Pick<Candidate, 'key'>[]): MarkedRecord[] {
    return this.#known.recordsWith(records.map(({ key }) => key).filter((key) => !this.#repairs.has(key)));
  }

  #mustStartOver(): boolean {
    const isDue = this.#repairs.isInterrupted || this.#context.clock.monotonicMs() >= this.#startOverMs;
    return isDue && (this.#isStuck || !this.#known.isEmpty);
  }

  /** Runs rounds until no call waits. Each repairs with the function of its first call. */
  async #run(index: StoredIndex): Promise<void> {
    this.#isRunning = true;
    do {
      for (const waiter of this.#queued) this.#served.add(waiter);
      this.#queued.clear();
      const [first] = this.#served;
      const context = this.#context;
      const timeoutMs = [...this.#served].reduce((max, waiter) => Math.max(max, waiter.timeoutMs), context.timeoutMs);
      try {
        await KeySource.use(context, { timeoutMs }, (source) => this.#round(source, first?.index ?? index));
      } catch (error) {
        this.#isStuck = true;
        for (const { finish } of this.#served) finish({ error });
      }
      this.#draft = Settled.NOTHING;
    } while (this.#queued.size > 0);
    this.#isRunning = false;
  }

  async #round(source: KeySource, index: StoredIndex): Promise<void> {
    const context = this.#context;
    const startsOver = this.#mustStartOver();
    const base = startsOver ? Settled.NOTHING : this.#known;
    if (startsOver || (base.isEmpty && !this.#isStuck)) {
      this.#startOverMs = context.clock.monotonicMs() + START_OVER_MS;
      this.#repairs.resume();
    }
    this.#draft = base;
    if (!base.isEmpty) await this.#offer((waiter) => base.candidates(waiter.index, waiter.wants));
    let hasForgotten = false;
    const states = await readMarkedSince(source, index, base.states, async (records) => {
      await this.#offer((waiter) => candidatesAmong(records, waiter.index, waiter.wants));
      if (!(await this.#remember(index, records))) hasForgotten = true;
    });
    this.#isStuck = hasForgotten;
    const { bytes } = this.#known;
    this.#known = hasForgotten ? Settled.NOTHING : this.#draft.advancedTo(states);
    if (this.#known.bytes > bytes) settlers.trim(context, ({ known }) => known.bytes, CLIENT_BYTES_MAX);
    for (const { finish, candidates } of this.#served) finish({ states, candidates });
  }

  async #offer(candidatesFor: (waiter: Waiter) => Promise<Candidate[]>): Promise<void> {
    for (const waiter of this.#served)
      for (const candidate of await candidatesFor(waiter)) waiter.candidates.push(candidate);
  }

  /** Returns false if it had to forget records. A large backlog is read only as fast as repairs make room. */
  async #remember(index: StoredIndex, records: readonly MarkedRecord[]): Promise<boolean> {
    const rivals = await this.#rivalsOf(index, records);
    this.#draft = this.#draft.with(records);
    this.#repairs.add(index, [...this.#idleAmong(rivals), ...records]);
    if (this.#draft.isTooLarge) await this.#repairs.drained();
    if (!this.#draft.isTooLarge) return true;
    this.#draft = Settled.NOTHING;
    return false;
  }

  /** The remembered records that want a unique entry of these records. */
  async #rivalsOf(index: StoredIndex, records: readonly MarkedRecord[]): Promise<Candidate[]> {
    if (!index.isUnique || this.#known.isEmpty) return [];
    const wanted = new Set((await candidatesAmong(records, index, () => true)).map(({ entryKey }) => entryKey));
    return this.#known.candidates(index, (entryKey) => wanted.has(entryKey));
  }
}

function tooSlow(index: StoredIndex): KvorumError {
  const when = `while the client read the records that other writers have stored without ${index.title}`;
  return deadlineMissed(`${when}; it goes on with them, so try again, or allow more time`);
}
