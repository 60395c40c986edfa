/**
 * Keeps writes within their quotas. A leader decides before it proposes, so applying an entry never depends on a quota.
 *
 * 1. A write is first judged as if all its keys were new, which reads nothing. If that does not admit it, it is judged
 *    by what it adds to the present keys. quota-account.ts has the rules for both.
 * 2. A write that waits for a survey or for the disk holds back the later ones of its session. After a while it is
 *    refused as `busy`.
 * 3. Within a transaction, keys that shrink offset keys that grow. Until it has finished, no other write is judged by
 *    their size. A netted prepare always passes, and its `decide` is judged by the sum of all shares.
 * 4. An admin's restore is exempt. So is a write that expects a past version, because its sender must learn of the
 *    mismatch.
 * 5. A write that moves attachments under a quota waits until they are counted. Its retry continues that count.
 * 6. While a new quota is being counted, a write that fits still waits for a survey that begins after it. The count may
 *    have ended since the last survey, and the full count must apply once `setQuota()` has returned. If the new survey
 *    is slow, the write is admitted by the last one.
 * 7. A transaction with a slack check may use the slack if it is alone in its request. Clients split a refused batch.
 *
 * State: the writes that wait, the keys of rule 3, and the counts of rule 5.
 */
import type { CancelTimer, Command, ExecuteRequest, GroupReply, GroupRequest, Version } from '@kvorum/common';
import { bytesToMapKey, CommandCursor, METADATA_GROUP, unwrapped } from '@kvorum/common';
import type { GroupUse, QuotaStatus, Use } from '@kvorum/common/internal';
import { addUse, isHidden, isSlackCheck, noUse } from '@kvorum/common/internal';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { NextStage, Waiter } from '../../messages/waiter.ts';
import { soleCommand, soleOutcome } from '../../messages/sole-command.ts';
import { notLeader, refusal } from '../../messages/replies.ts';
import { refuseUnlessRepeat } from '../../requests/refuse-unless-repeat.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import { writesOf } from '../../state/key-writes.ts';
import type { MoveCount } from '../../state/usage/growth.ts';
import { Growth } from '../../state/usage/growth.ts';
import { isWarm, COLD } from '../../storage/cold-read.ts';
import { Prefetcher } from '../../storage/prefetcher.ts';
import type { DecideRequest } from '../transactions/intent-uses.ts';
import type { QuotaAccount, Survey, Verdict } from './quota-account.ts';
import type { FeatureHost } from '../feature-host.ts';
import { Surveyor } from './surveyor.ts';

interface Write {
  readonly replica: GroupReplica;
  readonly tables: CoordinationView;
  readonly request: DecideRequest;
  readonly waiter: Waiter;
  readonly next: NextStage;
  readonly arrivedMs: number;
  roundsLeft: number;
  prefetcher: Prefetcher | undefined;
}

interface Judgement {
  readonly verdict: Verdict | 'wait-for-write' | 'wait-for-count';
  readonly growth: Growth<QuotaAccount>;
}

/** The most heartbeat rounds that a write waits: fewer than a node waits for a request that it has forwarded. */
const WAIT_ROUNDS_MAX = 8;
/** The most heartbeat rounds that a write waits under rule 6. */
const FIRST_COUNT_WAIT_ROUNDS_MAX = 5;
/** The heartbeat rounds for which an unused count of rule 5 is kept: longer than a client pauses before a retry. */
const MOVE_IDLE_ROUNDS_MAX = 50;
const UNCOUNTED = refusal(
  'busy',
  'the write waits for all partitions to report the use of its quota; retry later, and check "kvorum cluster status"',
);

export class QuotaGuard {
  readonly #host: FeatureHost;
  readonly #surveyor: Surveyor;
  /** The waiting writes by session, oldest first. A write without a session waits alone. */
  readonly #waiting = new Map<string | Write, Write[]>();
  /** The keys of rule 3, each with a test of whether its transaction is unfinished. */
  readonly #offsetting = new Map<string, () => boolean>();
  readonly #moves = new Map<string, MoveCount>();
  #cancelCount: CancelTimer | undefined;
  /** The kind of survey that the waiting writes need. */
  #wanted: 'wait' | 'wait-for-exact' | undefined;

  constructor(host: FeatureHost) {
    this.#host = host;
    this.#surveyor = new Surveyor(host, (survey) => this.#onSurvey(survey));
  }

  get status(): QuotaStatus[] {
    return this.#surveyor.accounts.all.map(({ status }) => status);
  }

  /** Serves a query of the quotas' use. */
  read(replica: GroupReplica, request: Extract<GroupRequest, { type: 'read' }>, waiter: Waiter): void {
    const isExact = request.query.type === 'quota-use' && request.query.isExact;
    if (isExact && this.#tablesOf(replica) !== undefined) this.#surveyor.serveExact(replica, request, waiter);
    else replica.submit(request, waiter);
  }

  /** The guard's stage of admission. */
  take(replica: GroupReplica, request: ExecuteRequest, waiter: Waiter, next: NextStage): void {
    const tables = this.#tablesOf(replica);
    if (tables === undefined || isCleanup(request)) return next(request, waiter);
    const arrivedMs = this.#host.clock.monotonicMs();
    const roundsLeft = WAIT_ROUNDS_MAX;
    const write = { replica, tables, request, waiter, next, arrivedMs, roundsLeft, prefetcher: undefined };
    if (this.#waiting.size > 0 && this.#waiting.get(queueOf(write))?.push(write) !== undefined) return;
    if (!this.#decide(write)) this.#waiting.set(queueOf(write), [write]);
    this.#survey();
  }

  /** The replica's tables; undefined if no quota can concern them. */
  #tablesOf({ group, applied }: GroupReplica): CoordinationView | undefined {
    return group === METADATA_GROUP ? undefined : this.#host.layout().quotas && applied.coordination;
  }

  onHeartbeatRound(): void {
    for (const [name, isUnfinished] of this.#offsetting) if (!isUnfinished()) this.#offsetting.delete(name);
    for (const [name, move] of this.#moves) {
      move.idleRounds += 1;
      if (move.idleRounds > MOVE_IDLE_ROUNDS_MAX) this.#moves.delete(name);
    }
    for (const queue of this.#waiting.values()) for (const write of queue) write.roundsLeft -= 1;
    this.#resumeAll();
    this.#survey();
    this.#surveyor.onHeartbeatRound();
  }

  stop(): void {
    this.#surveyor.stop();
    this.#cancelCount?.();
    const waiting = [...this.#waiting.values()].flat();
    this.#waiting.clear();
    for (const { request, waiter } of waiting) waiter.reply(notLeader(request.group, 0));
  }

  /**
   * Resumes the waiting writes after a survey. Another survey follows at once only if it can tell more. Otherwise it
   * waits for the next heartbeat round.
   */
  #onSurvey({ isExact, startMs }: Survey): void {
    const hasNewWrites = [...this.#waiting.values()].some(([first]) => (first as Write).arrivedMs > startMs);
    if (this.#resumeAll() || hasNewWrites || (!isExact && this.#wanted === 'wait-for-exact')) this.#survey();
    this.#wanted = undefined;
  }

  #survey(): void {
    const wanted = this.#wanted;
    this.#wanted = undefined;
    if (wanted !== undefined) this.#surveyor.start(wanted === 'wait-for-exact');
  }

  /** Returns whether any write has left. */
  #resumeAll(): boolean {
    return [...this.#waiting.keys()].filter((name) => this.#resume(name)).length > 0;
  }

  /** Decides a session's waiting writes, and returns whether any has left. The session then goes to the back. */
  #resume(name: string | Write): boolean {
    const queue = this.#waiting.get(name) ?? [];
    let decided = 0;
    while (decided < queue.length && this.#decide(queue[decided] as Write)) decided += 1;
    if (decided === 0) return false;
    this.#waiting.delete(name);
    if (decided < queue.length) this.#waiting.set(name, queue.slice(decided));
    return true;
  }

  /** Returns false if the write must wait. */
  #decide(write: Write): boolean {
    const { replica, request, waiter, next } = write;
    if (this.#host.replicas.get(request.group) !== replica || (!replica.serves && replica.leader !== this.#host.self)) {
      waiter.reply(notLeader(request.group, replica.leader));
      return true;
    }
    const judgement = this.#judge(write);
    const verdict = judgement?.verdict;
    if (judgement?.verdict === 'admit') this.#admit(write, judgement.growth);
    // A coordinator looks for an earlier result itself.
    else if (typeof verdict === 'object' && request.intentUses !== undefined) waiter.reply(verdict);
    else if (typeof verdict === 'object') refuseUnlessRepeat(this.#host, replica, request, verdict, waiter, next);
    else if (verdict === 'blocked') {
      // Waiting for an outage would leave the outcome unknown at the sender's deadline.
      this.#wanted = 'wait-for-exact';
      waiter.reply(UNCOUNTED);
    } else if (write.roundsLeft <= 0) waiter.reply(UNCOUNTED);
    else {
      if (verdict === 'wait-for-exact' || (verdict === 'wait' && this.#wanted === undefined)) this.#wanted = verdict;
      if (verdict === 'wait-for-count') this.#cancelCount ??= this.#host.clock.setTimer(1, () => this.#count(write));
      return false;
    }
    return true;
  }

  #count(write: Write): void {
    this.#cancelCount = undefined;
    this.#resume(queueOf(write));
    this.#survey();
  }

  /** Judges a write by rule 1. Returns undefined while it waits for the disk. */
  #judge(write: Write): Judgement | undefined {
    write.prefetcher ??= new Prefetcher(this.#host.stateStorage, () => {
      this.#resume(queueOf(write));
      this.#survey();
    });
    return write.prefetcher.read(() => {
      const asNew = this.#judgeBy(write, false);
      return asNew.verdict === 'admit' ? asNew : this.#judgeBy(write, true);
    });
  }

  #judgeBy({ replica, tables, request, arrivedMs, roundsLeft }: Write, isExact: boolean): Judgement {
    const growth = new Growth(this.#surveyor.accounts, () => tables.keys.without(undefined), this.#moves);
    let isOffset = false;
    let isCold = false;
    let usesSlack = request.asksForSlack === true;
    const { intentUses } = request;
    const add = (command: Command): void => {
      usesSlack ||= request.commands.length === 1 && 'checks' in command && command.checks.some(isSlackCheck);
      const writes = this.#isRestore(command, request, tables.restoreVersion) ? [] : writesOf(command);
      if (command.type === 'prepare' && command.kind !== undefined)
        return growth.addOffsetting(command.kind === 'netted' && command.home === request.group ? [] : writes);
      if (isExact && expectsPastVersion(command, tables, replica.applied.revision)) return;
      if (!isExact && intentUses === undefined && !writes.some(({ key }) => isHidden(key))) {
        for (const { key, value } of writes) if (value !== undefined) growth.addPut(key, 0, key.length, value.length);
        return;
      }
      growth.addWrites(writes, isExact, intentUses && this.#netOf(intentUses));
      if (isExact && this.#offsetting.size > 0)
        isOffset ||= writes.some(({ key }) => this.#offsetting.get(bytesToMapKey(key))?.());
    };
    for (const cursor = new CommandCursor(request.commands); cursor.next();) {
      const { type, bytes, keyStart, keyEnd, valueBytes } = cursor;
      if (type === 'put' && !isExact && !isHidden(bytes, keyStart, keyEnd))
        growth.addPut(bytes, keyStart, keyEnd, valueBytes);
      else if (!isWarm(add, cursor.decode())) isCold = true;
    }
    if (isCold) throw COLD;
    if (isOffset as boolean) return { verdict: 'wait-for-write', growth };
    const mayWaitForCount = WAIT_ROUNDS_MAX - roundsLeft < FIRST_COUNT_WAIT_ROUNDS_MAX;
    let verdict: Verdict = 'admit';
    for (const [account, use] of growth.byQuota) {
      const arePending = intentUses !== undefined && soleCommand(request)?.type !== 'decide-parts';
      const prepared = intentUses && sumOf(arePending ? intentUses : [], account, 'pending');
      const own = account.judge(request.group, replica.term.number, use, arrivedMs, prepared, usesSlack);
      if (typeof own === 'object' || own === 'blocked') return { verdict: own, growth };
      if (verdict === 'admit' || own === 'wait-for-exact') verdict = own;
      const grows = use.keys > 0 || use.bytes > 0;
      if (verdict === 'admit' && grows && mayWaitForCount && account.mayHaveMissedCount(arrivedMs)) verdict = 'wait';
    }
    return { verdict: growth.isPartial ? 'wait-for-count' : verdict, growth };
  }

  #netOf(uses: readonly GroupUse[]): Map<QuotaAccount, Use> {
    const netOf = (account: QuotaAccount) =>
      addUse(sumOf(uses, account, 'pending'), sumOf(uses, account, 'stored'), -1);
    return new Map(this.#surveyor.accounts.all.map((account) => [account, netOf(account)]));
  }

  #admit({ replica, tables, request, waiter, next }: Write, { byQuota, offsetting }: Growth<QuotaAccount>): void {
    if (byQuota.size + offsetting.size === 0) return next(request, waiter);
    for (const [account, use] of byQuota) if (account.charge(request.group, use)) this.#wanted ??= 'wait';
    /** The revision of the write's intent, or 0. Undefined until the write is answered. */
    let intent: Version | undefined;
    const isUnfinished = (): boolean => intent === undefined || (replica.serves && tables.intents.has(intent));
    for (const name of offsetting) this.#offsetting.set(name, isUnfinished);
    const reply = (answer: GroupReply): void => {
      for (const [account, use] of byQuota) account.settle(request.group, use);
      const outcome = soleOutcome(answer);
      intent = outcome.type === 'verdict' && request.session === 0 ? (outcome.intents[0]?.revision ?? 0) : 0;
      waiter.reply(answer);
    };
    next(request, { reply });
  }

  /**
   * Whether the command belongs to an admin's restore (rule 4). A sender without a token is a node, or a client of an
   * open cluster.
   */
  #isRestore(command: Command, { author }: ExecuteRequest, restoreVersion: Version | undefined): boolean {
    if (restoreVersion === undefined || (author !== undefined && !this.#host.isAdmin(author))) return false;
    if (command.type === 'cas-version') return command.expectedVersion === restoreVersion;
    return (
      command.type === 'atomic' &&
      command.checks.some((check) => 'version' in check && check.version === restoreVersion)
    );
  }
}

/**
 * Whether the write expects a past version (rule 4), and so fails whatever is applied before it. Only an intent or a
 * restore can still make an old version match.
 */
function expectsPastVersion(outer: Command, tables: CoordinationView, revision: Version): boolean {
  const isPast = (key: Uint8Array, version: Version): boolean =>
    version > 0 &&
    version <= revision &&
    version !== tables.restoreVersion &&
    !tables.intents.has(version) &&
    tables.keys.without(undefined).get(key)?.version !== version;
  const command = unwrapped(outer);
  if (command.type === 'decide' && command.others.outcome.type !== 'committed') return true;
  if (command.type === 'cas-version') return isPast(command.key, command.expectedVersion);
  return (
    'checks' in command && command.checks.some((check) => check.type === 'version' && isPast(check.key, check.version))
  );
}

/** Whether the request is a node's own command other than a prepare. Those add nothing. */
function isCleanup(request: ExecuteRequest): boolean {
  return request.session === 0 && soleCommand(request)?.type !== 'prepare';
}

function sumOf(uses: readonly GroupUse[], { prefix }: QuotaAccount, part: 'stored' | 'pending'): Use {
  return uses.reduce((sum, use) => (use.prefix === prefix ? addUse(sum, use[part]) : sum), noUse());
}

function queueOf(write: Write): string | Write {
  const { group, session } = write.request;
  return session === 0 ? write : `${group} ${session}`;
}
