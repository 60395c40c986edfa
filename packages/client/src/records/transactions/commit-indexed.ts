/**
 * Commits an `atomic` command that writes records with indexes, and gives its caller the verdict that the command alone
 * would have had.
 *
 * The command runs as a transaction that adds the entries, and the checks of what it has read for them. These follow
 * the caller's own steps. A rejection is the caller's if one of its own checks has failed, and otherwise a conflict. A
 * direct put, which reads nothing, may be the first attempt.
 *
 * The cluster stores a rejection under its idempotency key, so each attempt derives its key from the one before. A
 * repeat follows the stored conflicts to the same end. A violated unique index is such an end too: the *gate*, a check
 * that holds in every other attempt, then fails.
 *
 * State: the deadline, the idempotency key of the next attempt, and the final verdict.
 */
import type { AtomicCommand, Idempotency, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { homeKey } from '../../core/data-path/admission.ts';
import { UniqueViolationError } from '../indexes/unique-violation-error.ts';
import type { CallOptions, GuardOptions, ServedBy } from '../../calls/key-value.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import type { Commit, Verdict } from '../../keys/writes/commit.ts';
import { digestOf, idempotencyOf } from '../../keys/writes/idempotency-key.ts';
import type { Attempt } from './attempt.ts';
import type { DirectPuts } from './direct-puts.ts';
import type { IndexedRecord, IndexedRecords } from './indexed-records.ts';
import { commitWithEntries } from '../indexes/room-for-entries.ts';
import type { RunOptions } from './run-transaction.ts';
import { ON_PROGRESS, runTransaction, SEND } from './run-transaction.ts';

const WILL_FAIL = Symbol('willFail');

type Options = Omit<GuardOptions, 'guard'> & Pick<RunOptions, typeof ON_PROGRESS> & { readonly [WILL_FAIL]?: true };

/** Marks a command with a check that is known to fail. Its values get no entries, and may be invalid. */
export function expectingRejection<Given extends GuardOptions>(options: Given): Given {
  return { ...options, [WILL_FAIL]: true };
}

/** `closed` stands for a failed gate. */
type Outcome = { readonly verdict: Verdict; readonly served: ServedBy } | 'closed';

/** `direct` is for a command whose only operation writes the only record. */
export function commitIndexed(scope: ClientScope, records: IndexedRecords, direct?: DirectPuts): Commit {
  return async (command, options, convert) => {
    const { verdict, served } = await new IndexedCommit(scope, records, command, options).run(direct);
    return convert(verdict, served);
  };
}

class IndexedCommit {
  readonly #scope: ClientScope;
  readonly #records: IndexedRecords;
  readonly #command: AtomicCommand;
  readonly #options: Options;
  /** Undefined if the call has no `timeoutMs`. */
  readonly #deadlineMs: number | undefined;
  #idempotency: Idempotency | undefined;
  #outcome: Outcome | undefined;

  constructor(scope: ClientScope, records: IndexedRecords, command: AtomicCommand, options: Options) {
    this.#scope = scope;
    this.#records = records;
    this.#command = command;
    this.#options = options;
    const { context } = scope;
    this.#deadlineMs =
      options.timeoutMs === undefined ? undefined : context.clock.monotonicMs() + context.timeoutOf(options);
    this.#idempotency = idempotencyOf(options, command, scope.keyScope);
  }

  async run(direct: DirectPuts | undefined): Promise<Exclude<Outcome, 'closed'>> {
    const willFail = this.#options[WILL_FAIL] === true;
    if (direct !== undefined && !willFail) await this.#putDirectly(direct);
    const violation = this.#outcome === undefined && !willFail ? await this.#transact() : undefined;
    // A failed check of the caller, a lost lock and the result of an earlier call all come before the violation.
    if (this.#command.checks.length > 0 || this.#idempotency !== undefined) {
      const refusal = { ...this.#command, checks: [] };
      while (this.#outcome === undefined) await this.#send(refusal, this.#callOptions(), 'closed');
    }
    if (this.#outcome === undefined || this.#outcome === 'closed') throw violation ?? earlierViolation();
    return this.#outcome;
  }

  async #putDirectly(direct: DirectPuts): Promise<void> {
    const write = this.#command.operations[0] as TransactionOperation;
    const attempt = await direct.plan(this.#firstRecord().key, write, this.#callOptions());
    if (attempt === undefined) return;
    await this.#send(attempt, this.#callOptions(), 'open');
    direct.noteVerdict(this.#outcome === undefined);
  }

  async #transact(): Promise<UniqueViolationError | undefined> {
    const send: RunOptions[typeof SEND] = async (attempt, options) => {
      await this.#send(attempt, options, 'open');
      return this.#outcome !== undefined;
    };
    const options = { ...this.#callOptions(), [ON_PROGRESS]: this.#options[ON_PROGRESS], [SEND]: send };
    try {
      await runTransaction(this.#scope, (tx) => (tx as Attempt<void>).adopt(this.#command, this.#records), options);
      return undefined;
    } catch (error) {
      if (error instanceof UniqueViolationError) return error;
      throw error;
    }
  }

  /** Sends one attempt, and sets the outcome unless it has had a conflict. */
  async #send(attempt: AtomicCommand, options: CallOptions, gate: 'open' | 'closed'): Promise<void> {
    const { context } = this.#scope;
    const idempotency = this.#idempotency;
    const gates = gate === 'closed' || idempotency !== undefined ? [await this.#gate(gate, options)] : [];
    const checks = [...this.#command.checks, ...gates, ...attempt.checks];
    // The cluster refuses a command that both yields to reservations and has an idempotency key.
    const yielding = idempotency && { yields: undefined };
    const ownHomeKey = homeKey(this.#command);
    const command = { ...attempt, ...yielding, key: checks[0]?.key ?? attempt.key, checks, ownHomeKey };
    const answer = (verdict: Verdict, served: ServedBy) => this.#outcomeOf(verdict, served, gates.length > 0);
    this.#outcome = await commitWithEntries(context, command, { ...options, idempotency }, answer);
    this.#idempotency = idempotency && { ...idempotency, key: digestOf([idempotency.key]) };
  }

  /** The caller's options, with the time that is left. */
  #callOptions(): CallOptions {
    const { signal, onServed } = this.#options;
    if (this.#deadlineMs === undefined) return { signal, onServed };
    return { signal, onServed, timeoutMs: Math.max(1, this.#deadlineMs - this.#scope.context.clock.monotonicMs()) };
  }

  async #gate(gate: 'open' | 'closed', options: CallOptions): Promise<TransactionCheck> {
    const { context } = this.#scope;
    const { indexes } = this.#firstRecord();
    const layout = context.core.layout ?? (await context.ready(options));
    const key = keyBytes(indexes.keys.neverWritten(layout, homeKey(this.#command)));
    return gate === 'open' ? { type: 'version', key, version: 0 } : { type: 'exists', key };
  }

  #firstRecord(): IndexedRecord {
    const [first] = this.#records;
    return first as IndexedRecord;
  }

  #outcomeOf(verdict: Verdict, served: ServedBy, hasGate: boolean): Outcome | undefined {
    const { checks, operations } = this.#command;
    if (verdict.type === 'committed')
      return { verdict: { ...verdict, results: verdict.results.slice(0, operations.length) }, served };
    const failed = verdict.failed.filter(({ index }) => index < checks.length);
    if (failed.length > 0) return { verdict: { ...verdict, failed }, served };
    return hasGate && verdict.failed.some(({ index }) => index === checks.length) ? 'closed' : undefined;
  }
}

function earlierViolation(): KvorumError {
  const cause = 'an earlier call with this idempotency key has violated a unique index, so nothing was written';
  return new KvorumError('unique-violation', `${cause}; use a new key to try again`);
}
