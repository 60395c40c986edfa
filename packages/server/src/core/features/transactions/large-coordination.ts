/**
 * Takes one large transaction through two-phase commit, from leaving the queue to its last finish. A _part_ is the
 * checks and operations of some keys of one group, and no key is in two parts. Each part becomes an intent.
 *
 * 1. Group 1 is the home of every large transaction, and its leader runs one at a time (large-queue.ts). Each begins by
 *    taking a new revision of home as its base.
 * 2. The client sends one part at a time. Home prepares it, returns the vote, and keeps only the intent's name. A part
 *    that is rejected or fails is dropped, and the client may go on without it. If the outcome of a prepare or a drop
 *    is unknown, the attempt ends, because that intent could block the later parts.
 * 3. A part waits for its locks while the earlier parts keep theirs. A small transaction that waits for one of those
 *    times out and releases its own locks. A part ignores reservations, whose holders may be waiting for this
 *    transaction.
 * 4. `decide-parts` writes the commit records of all intents, in the client's session. If home no longer has the parts,
 *    it stores the result `ended` in the session instead, so that no late `decide-parts` can commit.
 * 5. Parts have a watermark of their own, because any aborted small transaction would otherwise abort the large one.
 *    Home does not resolve the parts of the running transaction.
 * 6. A `finish` applies one part and returns those that are left, so other commands run in between. The next
 *    transaction begins after the last finish.
 * 7. A transaction times out if its client is silent or takes too long, and its parts are dropped. If home's leader
 *    fails, the participants resolve their parts.
 * 8. A split ends the transaction too, unless it is being decided, because no group can split while it has a part.
 *
 * Parts do not count against a group's limit on intents, so they crowd out no other transaction. Home bounds them by
 * the smallest memory budget of the nodes instead. Quotas judge their sum before the decision.
 *
 * State: the base, the intents of the parts that have succeeded, and the client's latest request. Invariants: one
 * request runs at a time; as in coordination.ts, the intents are dropped only if `decide-parts` certainly has not
 * committed them, and never will.
 */
import type { CommandResult, ExecuteRequest, GroupId, GroupReply, Problem, Served, Version } from '@kvorum/common';
import { encodeCommands, groupOfKey, NO_KEY, TRANSACTION_PARTITIONS_MAX } from '@kvorum/common';
import type { EndPartsCommand, GroupUse, IntentId, PartCommand } from '@kvorum/common/internal';
import { isSlackCheck, layoutOfRequest, showSize, splitsOf, TRANSACTION_PARTS_MAX } from '@kvorum/common/internal';
import { mark } from '../../support/marks.ts';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import { nodeRequest, soleCommand, soleOutcome } from '../../messages/sole-command.ts';
import { limitRefusal, notLeader, refusal, refusalOf } from '../../messages/replies.ts';
import { NO_OWNER, PageOwners } from '../../state/attachments/owned-pages.ts';
import type { CoordinationDependencies } from './coordination.ts';
import { lateVoteHandler, onBehalfOf, voteIn } from './coordination.ts';
import type { Fate } from './finisher.ts';
import type { DecideRequest } from './intent-uses.ts';
import { askIntentUses } from './intent-uses.ts';

const IDLE_ROUNDS_MAX = 30;
const ROUNDS_MAX = 1200;
/** The approximate memory of a check or an operation in an intent, besides its encoding. */
const STEP_BYTES = 128;

export class LargeCoordination {
  readonly #dependencies: CoordinationDependencies;
  readonly #home: GroupReplica;
  readonly #splits: number;
  readonly #onEnded: () => void;
  readonly #startMs: number;
  readonly #intents: IntentId[] = [];
  readonly #owners = new PageOwners();
  /** Home's state when the transaction left the queue. */
  #served: Served | undefined;
  #bytes = 0;
  #timeMs = 0;
  #asksForSlack = false;
  /** The latest part that has a result, for a client that repeats it. */
  #answered: { readonly number: number; readonly reply: GroupReply } | undefined;
  #running: { readonly name: string; readonly waiters: Waiter[] } | undefined;
  #rounds = 0;
  #idleRounds = 0;
  #isEnding = false;

  constructor(dependencies: CoordinationDependencies, home: GroupReplica, splits: number, onEnded: () => void) {
    this.#dependencies = dependencies;
    this.#home = home;
    this.#splits = splits;
    this.#onEnded = onEnded;
    this.#startMs = dependencies.host.clock.monotonicMs();
  }

  get base(): Version {
    return this.#served?.revision ?? 0;
  }

  #isHosted(): boolean {
    return this.#dependencies.host.replicas.get(this.#home.group) === this.#home;
  }

  #isOutdated(): boolean {
    return splitsOf(this.#dependencies.host.layout()) > this.#splits;
  }

  /** Aborts a transaction that is idle or too old, or whose home no longer serves or is to split (rules 7 and 8). */
  onHeartbeatRound(): void {
    this.#rounds += 1;
    if (this.#running !== undefined || this.#isEnding) return;
    this.#idleRounds += 1;
    const isOverdue = this.#idleRounds > IDLE_ROUNDS_MAX || this.#rounds > ROUNDS_MAX;
    if (isOverdue || !this.#home.serves || this.#isOutdated()) this.#abort();
  }

  /** Returns false, and does not answer, if the request does not continue the transaction. */
  take(request: ExecuteRequest, command: PartCommand | EndPartsCommand, waiter: Waiter): boolean {
    const name = command.type === 'part' ? `part ${command.number}` : `end ${command.count}`;
    if (this.#running !== undefined) {
      if (this.#running.name === name) this.#running.waiters.push(waiter);
      else waiter.reply(refusal('busy', 'another request of the transaction is running'));
      return true;
    }
    if (this.#isEnding) return false;
    if (command.type === 'part' && command.number <= (this.#answered?.number ?? -1)) {
      if (command.number !== this.#answered?.number) return false;
      waiter.reply(this.#answered.reply);
      return true;
    }
    const isNext =
      command.type === 'part'
        ? command.number === (this.#answered?.number ?? -1) + 1
        : command.count > 0 && command.count === this.#intents.length;
    if (!isNext) {
      this.#abort();
      return false;
    }
    this.#running = { name, waiters: [waiter] };
    if (command.type === 'end-parts') this.#commit(request);
    else if (command.number === 0) this.#begin();
    else this.#prepare(request, command);
    return true;
  }

  /**
   * Takes the transaction's base. Rule 1. The base is above that of all earlier parts, so resolving those does not
   * abort this transaction. A new leader may not have applied the last base yet, so it asks for the latest revision
   * first.
   */
  #begin(atLeast = 0): void {
    const reply = (answer: GroupReply): void => {
      if (answer.type !== 'revision') return this.#abort(answer);
      if (!this.#isHosted()) return this.#abort(notLeader(this.#home.group, 0));
      if (atLeast === 0) return this.#begin(answer.served.revision + 1);
      this.#served = answer.served;
      this.#answer(0, { type: 'reserved', state: 'granted' });
    };
    this.#home.submit({ type: 'revision', group: this.#home.group, atLeast }, { reply });
  }

  /** Rule 2. */
  #prepare(request: ExecuteRequest, part: PartCommand): void {
    const { host, finisher } = this.#dependencies;
    const { key, number, checks, operations } = part;
    const group = groupOfKey(layoutOfRequest(host.layout(), request), key);
    const bytes = this.#bytes + request.commands.weight + STEP_BYTES * (checks.length + operations.length);
    const limit = this.#limitExceededBy(group, bytes);
    if (limit !== undefined) return this.#abort(limitRefusal('request-size', `the transaction exceeds ${limit}`));
    const [home, base, ageMs] = [this.#home.group, this.base, Math.floor(host.clock.monotonicMs() - this.#startMs)];
    const command = { type: 'prepare', kind: 'part', key, home, base, ageMs, checks, operations } as const;
    const reply = (answer: GroupReply): void => {
      const result = soleOutcome(answer);
      const vote = voteIn(result, { group });
      if ('code' in vote) {
        // A part whose reply is lost may hold the locks that its repetition needs.
        const canRepeat = result.type === 'refused' && !['outcome-unknown', 'too-large'].includes(result.code);
        return canRepeat ? this.#reply(refusal('busy', vote.message)) : this.#fail(vote);
      }
      const verdict = { type: 'verdict', outcome: vote.outcome, intents: [vote.intent] } as const;
      if (vote.outcome.type === 'committed') {
        this.#intents.push(vote.intent);
        this.#owners.add(part);
        this.#asksForSlack ||= checks.some(isSlackCheck);
        [this.#bytes, this.#timeMs] = [bytes, Math.max(this.#timeMs, vote.timeMs ?? 0)];
        // A client takes the version of a result for a revision of home.
        return this.#answer(number, { ...verdict, outcome: { ...vote.outcome, version: base } });
      }
      // Nothing else would free these keys for the next part.
      finisher.abortAtOnce(vote.intent, (dropped) => {
        if (soleOutcome(dropped).type === 'settled') this.#answer(number, verdict);
        else this.#fail({ code: 'unavailable', message: `group ${group} did not drop a part of the transaction` });
      });
    };
    const onLateReply = lateVoteHandler(finisher, group);
    const prepare = nodeRequest(group, command, request.after, request);
    host.sendToLeader(onBehalfOf(request, prepare), { reply, onLateReply });
  }

  #limitExceededBy(group: GroupId, bytes: number): string | undefined {
    const bytesMax = this.#dependencies.host.partBytesMax();
    if (bytes > bytesMax) return `${showSize(bytesMax)} in the nodes' memory; split it, or raise --memory`;
    if (this.#rounds > ROUNDS_MAX) return `${ROUNDS_MAX} heartbeat rounds; split it`;
    if (this.#intents.length === TRANSACTION_PARTS_MAX) return `${TRANSACTION_PARTS_MAX} parts; split it`;
    const { size } = new Set(this.#intents.map((intent) => intent.group)).add(group);
    return size > TRANSACTION_PARTITIONS_MAX
      ? `${TRANSACTION_PARTITIONS_MAX} partitions; give its keys a tag`
      : undefined;
  }

  #commit(request: ExecuteRequest): void {
    const { host } = this.#dependencies;
    if (!this.#owners.areKnown) return this.#fail(NO_OWNER);
    if (host.layout().quotas === undefined) return this.#decide(request, undefined);
    askIntentUses(host, this.#intents, request, (uses) =>
      'code' in uses ? this.#fail(uses) : this.#decide(request, uses),
    );
  }

  /** Rule 4. */
  #decide(request: ExecuteRequest, intentUses: readonly GroupUse[] | undefined): void {
    if (!this.#isHosted()) return this.#abort(notLeader(this.#home.group, 0));
    const intents = this.#intents;
    const command = { type: 'decide-parts', key: NO_KEY, base: this.base, timeMs: this.#timeMs, intents } as const;
    const commands = encodeCommands([{ sequence: soleCommand(request)?.sequence ?? 0, command }]);
    const after = Math.max(request.after, ...intents.map(({ revision }) => revision));
    const decide: DecideRequest = { ...request, after, commands, intentUses, asksForSlack: this.#asksForSlack };
    this.#dependencies.host.admit(this.#home, decide, { reply: (reply) => this.#onDecided(reply) });
  }

  #onDecided(reply: GroupReply): void {
    const result = soleOutcome(reply);
    if (result.type === 'refused' && result.code === 'busy') return this.#reply(reply);
    if (result.type === 'refused' && result.code === 'outcome-unknown') return this.#end('unknown', [], reply);
    // A verdict without the last intent is the stored one of an earlier attempt.
    const last = this.#intents.at(-1) as IntentId;
    const isOwn =
      result.type === 'verdict' &&
      result.intents.some(({ group, revision }) => group === last.group && revision === last.revision);
    if (!isOwn) return this.#abort(reply);
    mark('parts-committed');
    const { group: home, applied } = this.#home;
    const records = this.#intents.flatMap((intent) => applied.coordination?.decisions.recordOf(intent) ?? []);
    const commits = records.map((record) => ({ ...record, home }));
    this.#end('decided', commits, reply);
  }

  #answer(number: number, result: CommandResult): void {
    this.#answered = { number, reply: { type: 'results', results: [result], served: this.#served as Served } };
    this.#reply(this.#answered.reply);
  }

  #reply(reply: GroupReply): void {
    const waiters = this.#running?.waiters ?? [];
    [this.#running, this.#idleRounds] = [undefined, 0];
    for (const waiter of waiters) waiter.reply(reply);
  }

  #fail(problem: Problem): void {
    this.#abort(refusalOf(problem));
  }

  #abort(reply?: GroupReply): void {
    mark('parts-aborted');
    this.#end('aborted', this.#intents, reply);
  }

  /** Counts the outcome, starts to finish the parts, and replies (rule 6). */
  #end(
    outcome: keyof CoordinationDependencies['attempts'],
    fates: readonly Fate[],
    reply: GroupReply | undefined,
  ): void {
    this.#isEnding = true;
    this.#dependencies.attempts[outcome].add(1);
    this.#dependencies.finisher.finishParts(fates, this.#onEnded);
    if (reply !== undefined) this.#reply(reply);
  }
}
