/**
 * Takes one transaction across groups through two-phase commit, at the leader of its home.
 * docs/internals/transactions.md describes the protocol.
 *
 * 1. The first attempt prepares all other branches at once, and no prepare waits.
 * 2. After a conflict, an attempt prepares all branches, home's too, in the order of their groups, and each prepare
 *    waits for its locks. Only the first waits for a reservation, and briefly. If that is not enough, the last attempt
 *    waits for a gap between reservations in every group. A transaction that yields is rejected instead: the holder
 *    would fail its checks, and its client can reserve too.
 * 3. `decide` goes only to this node's replica. A forwarded copy could be executed after another one was refused.
 * 4. An intent is dropped only if `decide` was never proposed, or was applied and did not commit that intent. If its
 *    outcome is unknown, the participants resolve their intents themselves.
 * 5. Before a refusal, the session and the idempotency key are looked up through the log: an earlier request may have
 *    committed.
 * 6. If a quota refuses a branch, other branches may free as much. So the next attempts are netted: home alone judges
 *    their sum.
 * 7. A wide transaction has too many branches to prepare them one by one, or to start over at each conflict. All its
 *    attempts are ordered, but each prepare that waits is followed by growing strides of prepares that do not. At a
 *    conflict it drops its intents in the later groups, and waits there. So it too waits only while it holds no later
 *    group.
 * 8. All its commands name the splits of the client's request. A group that is about to split, or has, refuses its
 *    prepare, and the client retries until home has split too.
 *
 * The client could save a round of consensus by sending the prepares itself. But the servers would then have to trust
 * it, and would need a second protocol for clients that die.
 *
 * An intent is named by its group and revision. A duplicated prepare therefore leaves an intent that no commit record
 * names, and that intent aborts.
 *
 * A transaction names all its checks and writes when it commits. So it needs neither old versions nor a clock, unlike
 * in Percolator. Nor does it need Calvin's global sequencer, through which one slow partition would delay all others.
 *
 * State: the base and the votes of the current attempt. It is volatile, and safety does not depend on it.
 */
import type {
  CommandOutcome,
  Counter,
  ExecuteRequest,
  GroupId,
  GroupReply,
  Idempotency,
  Problem,
  Version,
} from '@kvorum/common';
import { encodeCommands, withIdempotency } from '@kvorum/common';
import type {
  DecideCommand,
  DistributedCommand,
  GroupUse,
  IntentId,
  TransactionOutcome,
  Verdict,
} from '@kvorum/common/internal';
import { extended, layoutOfRequest, NARROW, RESERVED_KEYS_MAX } from '@kvorum/common/internal';
import { mark } from '../../support/marks.ts';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import { nodeRequest, soleOutcome } from '../../messages/sole-command.ts';
import { notLeader, refusal, refusalOf } from '../../messages/replies.ts';
import { mergeOutcomes } from '../../state/commands/merge-outcomes.ts';
import type { Finisher } from './finisher.ts';
import type { DecideRequest } from './intent-uses.ts';
import { askIntentUses } from './intent-uses.ts';
import type { Branch, Branches } from './branches.ts';
import { divide, homeOrOthers, keysOf, withoutHome } from './branches.ts';
import type { TransactionHost } from './transaction-host.ts';

/** A client's request, decoded. */
export interface Transaction {
  readonly request: ExecuteRequest;
  readonly sequence: number;
  readonly command: DistributedCommand;
  readonly idempotency: Idempotency | undefined;
  /** When this node first got the transaction, perhaps in an earlier request. */
  readonly arrivedMs: number;
}

export interface CoordinationDependencies {
  readonly host: TransactionHost;
  readonly finisher: Finisher;
  readonly attempts: Readonly<Record<'decided' | 'conflict' | 'aborted' | 'unknown', Counter>>;
}

export interface Vote {
  readonly outcome: TransactionOutcome;
  readonly intent: IntentId;
  readonly timeMs: number | undefined;
}

/**
 * The most attempts at a transaction. An ordered attempt fails only at a reservation, or if the watermark or an expiry
 * overtakes it.
 */
const ATTEMPTS_MAX = 3;
/** The branches in the first stride of rule 7, and the factor by which each further one grows. */
const STRIDE = 12;

export class Coordination {
  readonly #dependencies: CoordinationDependencies;
  #transaction: Transaction;
  readonly #branches: Branches;
  readonly #home: GroupReplica;
  readonly #done: (reply: GroupReply) => void;
  #attempts = 0;
  #kind: 'netted' | undefined;
  #base: Version = 0;
  readonly #votes = new Map<GroupId, Vote>();
  /**
   * The groups in which a stride may have made an intent that is not among the votes: it is yet to be reported, or
   * dropped.
   */
  readonly #strode = new Set<GroupId>();

  constructor(
    dependencies: CoordinationDependencies,
    home: GroupReplica,
    transaction: Transaction,
    done: Waiter['reply'],
  ) {
    this.#dependencies = dependencies;
    this.#transaction = transaction;
    const layout = layoutOfRequest(dependencies.host.layout(), transaction.request);
    this.#branches = divide(layout, home.group, transaction.command);
    this.#home = home;
    this.#done = done;
  }

  /** Whether the intent may be one of the current attempt, which resolving it would abort. */
  mayOwn(group: GroupId, revision: Version, base: Version): boolean {
    return this.#votes.get(group)?.intent.revision === revision || (base === this.#base && this.#strode.has(group));
  }

  #isWide(): boolean {
    return this.#branches.branches.length > NARROW.partitionsMax;
  }

  /** The client's reservation, or a derived id. One that two transactions share by chance costs one of them a retry. */
  #reservation(): number {
    const { request, sequence } = this.#transaction;
    return (
      request.reservation ?? (request.group * 2 ** 20 + (request.session % 2 ** 20)) * 2 ** 20 + (sequence % 2 ** 20)
    );
  }

  attempt(): void {
    this.#attempts += 1;
    this.#base = this.#home.applied.revision;
    this.#votes.clear();
    this.#strode.clear();
    const { branches } = this.#branches;
    if (this.#attempts === 1 && !this.#isWide()) this.#prepareAtOnce(branches.slice(1));
    else this.#prepareInOrder(branches.toSorted((a, b) => a.group - b.group));
  }

  /** Rule 1. */
  #prepareAtOnce(branches: readonly Branch[]): void {
    if (branches.length === 0) return this.#decide();
    let left = branches.length;
    let worst: Problem | undefined;
    for (const branch of branches) {
      this.#prepare(branch, undefined, (problem) => {
        if (worst === undefined || worst.code === 'conflict') worst = problem ?? worst;
        left -= 1;
        if (left > 0) return;
        if (worst === undefined) this.#decide();
        else this.#abort(worst);
      });
    }
  }

  /** Rule 2. */
  #prepareInOrder([branch, ...rest]: readonly Branch[]): void {
    if (branch === undefined) return this.#decide();
    const ageMs = Math.floor(this.#dependencies.host.clock.monotonicMs() - this.#transaction.arrivedMs);
    // The intent in the way may be an orphan with the same base, which must be resolved.
    this.#strode.delete(branch.group);
    this.#prepare(branch, ageMs, (problem) => {
      if (problem !== undefined) this.#abort(problem);
      else if (this.#isWide()) this.#prepareStride(rest, STRIDE);
      else this.#prepareInOrder(rest);
    });
  }

  /** Rule 7. Prepares the first `count` of the remaining branches at once. */
  #prepareStride(branches: readonly Branch[], count: number): void {
    if (branches.length === 0) return this.#decide();
    const stride = branches.slice(0, count);
    let left = stride.length;
    let failure: Problem | undefined;
    for (const branch of stride) {
      this.#strode.add(branch.group);
      this.#prepare(branch, undefined, (problem) => {
        if (problem?.code !== 'conflict') failure ??= problem;
        left -= 1;
        if (left > 0) return;
        if (failure !== undefined) return this.#abort(failure);
        const blocked = stride.findIndex(({ group }) => !this.#votes.has(group));
        if (blocked < 0) return this.#prepareStride(branches.slice(count), count * STRIDE);
        for (const { group } of stride.slice(blocked)) this.#drop(group);
        this.#prepareInOrder(branches.slice(blocked));
      });
    }
  }

  #drop(group: GroupId): void {
    const intent = this.#votes.get(group)?.intent;
    if (intent !== undefined) this.#dependencies.finisher.abortAtOnce(intent);
    this.#votes.delete(group);
  }

  /** A prepare is never sent again. If its reply is lost, the participant resolves the intent. */
  #prepare(branch: Branch, ageMs: number | undefined, done: (problem?: Problem) => void): void {
    const { group, checks, operations } = branch;
    const origin = this.#transaction.request;
    // A prepare that names a reservation waits for none.
    const hasIntents = this.#votes.size > 0;
    const reservation = hasIntents ? this.#reservation() : origin.reservation;
    const { key } = this.#transaction.command;
    const home = this.#home.group;
    const command = {
      type: 'prepare',
      key,
      home,
      base: this.#base,
      ageMs,
      kind: this.#kind,
      checks,
      operations,
    } as const;
    const plain = nodeRequest(group, command, origin.after, origin);
    const request = reservation === undefined ? plain : extended(plain, { reservation });
    this.#dependencies.host.sendToLeader(onBehalfOf(origin, request), {
      reply: (reply) => {
        const vote = voteIn(soleOutcome(reply), branch);
        if ('code' in vote) return done(vote);
        this.#votes.set(group, vote);
        done();
      },
      onLateReply: lateVoteHandler(this.#dependencies.finisher, group),
    });
  }

  #decide(intentUses?: readonly GroupUse[]): void {
    const { host, attempts } = this.#dependencies;
    const { owners } = this.#branches;
    const [own, ...others] = this.#branches.branches;
    const votes = others.map((branch) => this.#votes.get(branch.group) as Vote);
    const intents = votes.map(({ intent }) => intent);
    if (this.#kind === 'netted' && intentUses === undefined)
      return askIntentUses(host, intents, this.#transaction.request, (uses) =>
        'code' in uses ? this.#abort(uses) : this.#decide(uses),
      );
    const outcome = mergeOutcomes(
      votes.map((vote) => vote.outcome),
      withoutHome(owners),
      0,
    );
    // Home's intent has only kept its place. It is dropped right before `decide`, which evaluates the branch again.
    this.#drop(own.group);
    const timeMs = Math.max(0, ...votes.map((vote) => vote.timeMs ?? 0)) || undefined;
    const namesKeys = this.#transaction.idempotency !== undefined;
    const command: DecideCommand = {
      type: 'decide',
      key: this.#transaction.command.key,
      base: this.#base,
      others: { type: 'verdict', outcome, intents, timeMs },
      owners: homeOrOthers(owners),
      otherKeys: namesKeys ? others.flatMap(keysOf) : undefined,
      checks: own.checks,
      operations: own.operations,
    };
    const after = Math.max(this.#transaction.request.after, ...intents.map(({ revision }) => revision));
    this.#submit(command, after, intentUses, (reply) => {
      const result = soleOutcome(reply);
      if (result.type === 'refused' && (result.code === 'conflict' || result.reason === 'quota'))
        return this.#abort(result);
      const isUnknown = result.type === 'refused' && result.code === 'outcome-unknown';
      attempts[isUnknown ? 'unknown' : result.type === 'refused' ? 'aborted' : 'decided'].add(1);
      // Rule 4. The verdict may be the stored one of an earlier request.
      const verdict = result.type === 'verdict' ? result : undefined;
      if (!isUnknown) for (const intent of intents) this.#finish(intent, verdict);
      this.#done(reply);
    });
  }

  #finish(intent: IntentId, verdict: Verdict | undefined): void {
    const { finisher } = this.#dependencies;
    const isListed = verdict?.intents.some(
      ({ group, revision }) => group === intent.group && revision === intent.revision,
    );
    const timeMs = this.#home.applied.coordination?.decisions.recordOf(intent)?.timeMs;
    if (isListed === true && verdict?.outcome.type === 'committed')
      finisher.commit(this.#home.group, extended(intent, { decidedAt: verdict.outcome.version, timeMs }));
    else finisher.abort(intent);
  }

  #abort(problem: Problem): void {
    const { finisher, attempts } = this.#dependencies;
    const isConflict = problem.code === 'conflict';
    mark(isConflict ? 'transaction-conflict' : 'transaction-aborted');
    attempts[isConflict ? 'conflict' : 'aborted'].add(1);
    for (const { intent } of this.#votes.values()) finisher.abort(intent);
    if (this.#kind === undefined && problem.reason === 'quota') {
      // The ordered attempt waits for the intents that were just dropped.
      [this.#kind, this.#attempts] = ['netted', 1];
      this.attempt();
    } else if (!isConflict || this.#attempts === ATTEMPTS_MAX)
      this.#refuse(isConflict ? refusal('busy', problem.message) : refusalOf(problem));
    else if (this.#attempts > 1 && this.#transaction.command.yields) this.#yield();
    else if (this.#attempts > 1) this.#awaitGaps();
    else this.attempt();
  }

  /**
   * Rejects the transaction (rule 2). The rejection goes through the log, so that no earlier request of it can commit
   * afterwards.
   */
  #yield(): void {
    const nothing = { checks: [], operations: [] };
    const others: Verdict = { type: 'verdict', outcome: { type: 'rejected', failed: [] }, intents: [] };
    const [{ key }, base] = [this.#transaction.command, this.#home.applied.revision];
    this.#submit({ type: 'decide', key, base, others, owners: nothing, ...nothing }, 0, undefined, (reply) => {
      const result = soleOutcome(reply);
      this.#done(result.type === 'refused' && result.code === 'conflict' ? refusal('busy', result.message) : reply);
    });
  }

  /** Asks the groups for gaps (rule 2). Whatever they answer, the attempt follows. */
  #awaitGaps(): void {
    const { request } = this.#transaction;
    const reservation = this.#reservation();
    this.#transaction = { ...this.#transaction, request: extended(request, { reservation }) };
    const sender = request.principal === undefined ? { reservation } : { reservation, principal: request.principal };
    let left = this.#branches.branches.length;
    for (const branch of this.#branches.branches) {
      // A branch may have more keys than a reservation. Its writes come last, and are the likeliest to conflict.
      const keys = keysOf(branch).slice(-RESERVED_KEYS_MAX);
      const command = { type: 'reserve', key: keys[0] as Uint8Array, reads: [], writes: keys } as const;
      this.#dependencies.host.sendToLeader(extended(nodeRequest(branch.group, command, 0, request), sender), {
        reply: () => {
          left -= 1;
          if (left === 0) this.attempt();
        },
      });
    }
  }

  /** Rule 5. A state machine never executes `distributed`, so only a stored result can come back. */
  #refuse(refused: GroupReply): void {
    const inquiry = { ...this.#transaction.command, checks: [], operations: [] };
    this.#submit(inquiry, 0, undefined, (reply) => {
      const result = soleOutcome(reply);
      if (result.type !== 'refused') this.#done(reply);
      else if (result.code === 'outcome-unknown') this.#done(refusal('unavailable', result.message));
      else this.#done(result.code === 'conflict' ? refused : reply);
    });
  }

  /** Submits a command in the place that the transaction has in its session. Rule 3. */
  #submit(
    command: DecideCommand | DistributedCommand,
    after: Version,
    intentUses: DecideRequest['intentUses'],
    reply: Waiter['reply'],
  ): void {
    const { host } = this.#dependencies;
    const home = this.#home;
    if (host.replicas.get(home.group) !== home) return reply(notLeader(home.group, 0));
    const { request, sequence, idempotency } = this.#transaction;
    const commands = encodeCommands([{ sequence, command: withIdempotency(command, idempotency) }]);
    const plain = { ...request, after, commands };
    host.admit(home, intentUses === undefined ? plain : extended(plain, { intentUses }), { reply });
  }
}

/** Gives a coordinator's request the sender of the client's. */
export function onBehalfOf({ principal, author, prefixes }: ExecuteRequest, request: ExecuteRequest): ExecuteRequest {
  if (principal === undefined) return request;
  if (author === undefined) return extended(request, { principal });
  return extended(request, prefixes === undefined ? { principal, author } : { principal, author, prefixes });
}

/**
 * The branch's vote, or what the client is told without one. Whatever became of the prepare, the transaction was not
 * applied.
 */
export function voteIn(result: CommandOutcome, { group }: Pick<Branch, 'group'>): Vote | Problem {
  if (result.type === 'verdict' && result.intents[0]?.group === group)
    return { outcome: result.outcome, intent: result.intents[0], timeMs: result.timeMs };
  if (result.type === 'refused' && ['conflict', 'busy', 'too-large', 'forbidden'].includes(result.code)) return result;
  if (result.type === 'refused' && result.code === 'wrong-group') return { code: 'busy', message: result.message };
  const reason = result.type === 'refused' ? result.message : 'its reply is malformed';
  return { code: 'unavailable', message: `group ${group} did not vote on the transaction: ${reason}` };
}

/**
 * Returns the function that drops the intent of a prepare that has timed out. The prepare of the retry queues behind
 * that intent. If it had to wait for a `resolve`, it could time out too, and so on without end.
 */
export function lateVoteHandler(finisher: Finisher, group: GroupId): Waiter['reply'] {
  return (reply) => {
    const vote = voteIn(soleOutcome(reply), { group });
    if ('intent' in vote) finisher.abort(vote.intent);
  };
}
