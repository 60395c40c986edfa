/**
 * Divides a transaction into parts, and commits them together. The server's large-coordination.ts has the rules.
 *
 * State: the parts. Invariants: the keys of a group keep their order; only the failure of `end-parts` can leave the
 * outcome unknown.
 */
import type { CommandResult, FailedCheck, GroupId, Layout, TransactionOperation, Version } from '@kvorum/common';
import { groupOfKey, KvorumError } from '@kvorum/common';
import type { EndPartsCommand, GroupAddress, PartCommand } from '@kvorum/common/internal';
import { addressOf, PARTS_HOME } from '@kvorum/common/internal';
import type { ClientPorts } from '../routing/client-ports.ts';
import { throwAsNotApplied } from '../steps/errors.ts';
import type { RequestCore, Submitted } from './requests.ts';
import { submitting, unexpectedReply } from './requests.ts';
import type { Action, Steps } from '../steps/steps.ts';
import { pause, perform } from '../steps/steps.ts';
import { GroupSplitError } from '../routing/addresses.ts';

/** All that a transaction does with one key. */
export interface KeyStep {
  readonly key: Uint8Array;
  /** The version that the key must have. */
  readonly version?: Version | undefined;
  readonly operation?: TransactionOperation | undefined;
}

export interface LargeOutcome {
  isCommitted: boolean;
  /** The steps whose keys have another version. Without a commit, there may be more. */
  readonly changed: Map<KeyStep, FailedCheck>;
  /** The number of deleted keys that existed. */
  deleted: number;
}

export interface LargeOptions {
  /** The timeout of each request, so that progress extends the transaction's time. */
  readonly requestMs: number;
  /** Whether the transaction commits without the steps whose keys have changed. */
  readonly skipsChanged?: boolean;
  readonly partKeysMax?: number;
  /** Called with each vote and with the decision. */
  readonly onReply?: (submitted: Submitted) => void;
}

type Ports = Pick<ClientPorts, 'clock' | 'random'>;
type Part = readonly KeyStep[];

/** The most keys in a part. A replica applies such a part in a few milliseconds. */
const PART_KEYS_MAX = 400;
const PART_BYTES_MAX = 256 * 1024;
const POLL_MS = 50;
/** The longest wait for other large transactions, which is more than two of them can take. */
const WAIT_MS_MAX = 300_000;
/** The limit on attempts. An attempt is lost when a leader fails, or at a split. */
const ATTEMPTS_MAX = 8;

export class LargeTransaction {
  readonly #ports: Ports;
  readonly #core: RequestCore;
  readonly #options: LargeOptions;
  readonly #steps: KeyStep[] = [];
  #parts: Parts;

  /** Creates an empty transaction. The core must know the layout. */
  constructor(ports: Ports, core: RequestCore, options: LargeOptions) {
    this.#ports = ports;
    this.#core = core;
    this.#options = options;
    this.#parts = this.#divide();
  }

  /** Adds a key's step. Each key may be added once. */
  add(step: KeyStep): void {
    this.#steps.push(step);
    this.#parts.add(step);
  }

  *commit(): Steps<LargeOutcome> {
    if (this.#steps.length === 0) return { isCommitted: true, changed: new Map(), deleted: 0 };
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      try {
        const outcome = yield* new LargeAttempt(this.#ports, this.#core, this.#options, this.#parts).run();
        if (outcome !== undefined) return outcome;
      } catch (error) {
        if (!(error instanceof GroupSplitError)) throw error;
        this.#parts = this.#divide();
      }
    }
    throw new KvorumError(
      'unavailable',
      `the transaction lost a leader ${ATTEMPTS_MAX} times; check "kvorum cluster status"`,
    );
  }

  /** Divides the steps by the current layout. */
  #divide(): Parts {
    const parts = new Parts(this.#core.layout as Layout, this.#options.partKeysMax ?? PART_KEYS_MAX);
    for (const step of this.#steps) parts.add(step);
    return parts;
  }
}

/** The parts of a transaction under one layout. */
class Parts {
  readonly layout: Layout;
  /** The parts, in the order of their latest steps. */
  readonly all = new Set<Part>();
  readonly #keysMax: number;
  readonly #open = new Map<GroupId, { readonly steps: KeyStep[]; bytes: number }>();

  constructor(layout: Layout, keysMax: number) {
    this.layout = layout;
    this.#keysMax = keysMax;
  }

  add(step: KeyStep): void {
    const group = groupOfKey(this.layout, step.key);
    const bytes = 2 * step.key.length + (step.operation?.type === 'put' ? step.operation.value.length : 0);
    let part = this.#open.get(group);
    if (part === undefined || part.steps.length === this.#keysMax || part.bytes + bytes > PART_BYTES_MAX) {
      part = { steps: [], bytes: 0 };
      this.#open.set(group, part);
    }
    part.steps.push(step);
    part.bytes += bytes;
    this.all.delete(part.steps);
    this.all.add(part.steps);
  }
}

/** One attempt to commit the parts. */
class LargeAttempt {
  readonly #ports: Ports;
  readonly #core: RequestCore;
  readonly #options: LargeOptions;
  readonly #home: GroupAddress;
  readonly #unsent: Part[];
  readonly #id: number;
  readonly #key: Uint8Array;
  readonly #outcome: LargeOutcome = { isCommitted: false, changed: new Map(), deleted: 0 };
  #prepared = 0;

  constructor(ports: Ports, core: RequestCore, options: LargeOptions, { layout, all }: Parts) {
    this.#ports = ports;
    this.#core = core;
    this.#options = options;
    this.#home = addressOf(layout, PARTS_HOME);
    this.#unsent = [...all];
    this.#id = (ports.random.nextUint32() >>> 16) * 2 ** 32 + ports.random.nextUint32();
    this.#key = (this.#unsent[0]?.[0] as KeyStep).key;
  }

  /** Prepares and commits the parts. Returns undefined if the attempt was lost, and nothing was written. */
  *run(): Steps<LargeOutcome | undefined> {
    const [outcome, end] = [this.#outcome, { type: 'end-parts', key: this.#key, count: 0 } as const];
    try {
      const state = yield* this.#prepareAll();
      if (state !== 'prepared') return state === 'lost' ? undefined : outcome;
      outcome.isCommitted = (yield* this.#send({ ...end, count: this.#prepared })).type === 'committed';
      return outcome.isCommitted ? outcome : undefined;
    } finally {
      // Home would otherwise keep the locks until it finds the client silent.
      if (!outcome.isCommitted) this.#submitting(end)(Infinity, () => undefined);
    }
  }

  *#awaitSlot(): Steps<void> {
    const { clock } = this.#ports;
    for (const endMs = clock.monotonicMs() + WAIT_MS_MAX; clock.monotonicMs() < endMs;) {
      const answer = yield* this.#sendPart(0, []);
      if (answer.type !== 'reserved' || answer.state !== 'waiting') return;
      yield* perform(pause(clock, POLL_MS));
    }
    throw new KvorumError('busy', `other large transactions have run for ${WAIT_MS_MAX / 1000} s; retry later`);
  }

  *#prepareAll(): Steps<'prepared' | 'rejected' | 'lost'> {
    try {
      yield* this.#awaitSlot();
      for (let number = 1; this.#unsent.length > 0; number += 1) {
        const result = yield* this.#prepare(number, this.#unsent.shift() as Part);
        if (result?.type === 'reserved') return 'lost';
        if (result?.type === 'rejected' && this.#options.skipsChanged !== true) return 'rejected';
      }
      return this.#prepared === 0 ? 'rejected' : 'prepared';
    } catch (error) {
      return throwAsNotApplied(error);
    }
  }

  /**
   * Prepares one part. A part whose stored values are too much to read at once returns to the queue in halves, and a
   * rejected one without its changed keys.
   */
  *#prepare(number: number, part: Part): Steps<CommandResult | undefined> {
    let result;
    try {
      result = yield* this.#sendPart(number, part);
    } catch (error) {
      if (!(error instanceof KvorumError && error.reason === 'result-size') || part.length === 1) throw error;
      const middle = Math.floor(part.length / 2);
      this.#unsent.unshift(part.slice(0, middle), part.slice(middle));
      return undefined;
    }
    const outcome = this.#outcome;
    if (result.type === 'committed') {
      this.#prepared += 1;
      outcome.deleted += result.results.filter((step) => step.type === 'deleted' && step.existed).length;
    } else if (result.type === 'rejected') {
      const checked = part.filter(({ version }) => version !== undefined);
      for (const check of result.failed) outcome.changed.set(checked[check.index] as KeyStep, check);
      const rest = part.filter((step) => !outcome.changed.has(step));
      if (rest.length > 0) this.#unsent.unshift(rest);
    }
    return result;
  }

  #sendPart(number: number, part: Part): Steps<CommandResult> {
    const checks = part.flatMap(({ key, version }) =>
      version === undefined ? [] : ({ type: 'version', key, version } as const),
    );
    const operations = part.flatMap(({ operation }) => operation ?? []);
    return this.#send({ type: 'part', key: part[0]?.key ?? this.#key, number, checks, operations });
  }

  *#send(command: PartCommand | EndPartsCommand): Steps<CommandResult> {
    const { reply, group } = yield* perform(this.#submitting(command));
    if (reply.type !== 'result') throw unexpectedReply(command.type, reply);
    if (reply.result.type !== 'reserved') this.#options.onReply?.({ reply, group });
    return reply.result;
  }

  #submitting(command: PartCommand | EndPartsCommand): Action<Submitted> {
    const named = { ...command, reservation: this.#id };
    const submit = submitting(this.#core, named, { address: this.#home });
    return (timeoutMs, done) => submit(Math.min(timeoutMs, this.#options.requestMs), done);
  }
}
