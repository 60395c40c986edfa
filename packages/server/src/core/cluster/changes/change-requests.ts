/**
 * Serves the `change` requests of operators, at any member: resolves the addresses to add, asks the members what a
 * split or a recovery must know, applies the change to the layout, and proposes the result until it is stored.
 *
 * State: the timers of the requests in flight. Invariants: each request is answered once; a change is reported as
 * started only once its layout is durable; each attempt applies the change to the latest known layout, which is safe
 * because changes are idempotent.
 */
import type {
  Address,
  CancelTimer,
  Clock,
  ClusterChange,
  Layout,
  NodeId,
  NodeLayout,
  ReplyBody,
  Timings,
} from '@kvorum/common';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import { nodeNames } from '@kvorum/common/internal';
import type { ResolvedChange } from '../../layout/apply-change.ts';
import { applyChange } from '../../layout/apply-change.ts';
import { refuseUnsupported } from '../../layout/refusal.ts';
import type { Spare } from '../../layout/roster.ts';
import { sampleDown } from '../../layout/roster.ts';
import type { SplitFacts } from '../../layout/split.ts';
import { layoutRecord } from '../membership/identity.ts';
import type { Member, ThisNode } from '../membership/member.ts';
import type { NodeCaller } from '../peers/node-caller.ts';
import { refusal, refusalOf } from '../../messages/replies.ts';
import type { Arrivals } from './arrivals.ts';
import { examineSpare } from './examine-spare.ts';
import type { Planning } from './planning.ts';
import { proposeLayout } from './propose-layout.ts';
import { QuotaChanges } from './quota-changes.ts';
import { askForSplitFacts, splitFactsIn } from './split-facts.ts';

type Recover = Extract<ResolvedChange, { type: 'recover' }>;
type Reply = (body: ReplyBody) => void;

export interface ChangeHost {
  readonly local: ThisNode;
  readonly caller: NodeCaller;
  readonly arrivals: Arrivals;
  /** The advertised address of this node. */
  readonly address: Address;
  status(): NodeStatus;
  /** The spares that this node has heard of. Some may have stopped since. */
  spares(layout: Layout): readonly Spare[];
  /** Only the members of the metadata group hear of full disks. Clients prefer its leader. */
  isFull(node: NodeId): boolean;
}

/** How long a request waits for the failure detector: to judge all nodes after a start, or to withdraw a suspicion. */
const DETECTION_ROUNDS_MAX = 10;
/** Keeps a refusal within its size on the wire. */
const NAMES_MAX = 20;

const NOT_A_MEMBER = refusal('unavailable', 'this node is not a member of a cluster; send the change to a member');
const CANNOT_SPLIT = refusal(
  'unsupported',
  'this cluster has a custom state machine or storage, which cannot split; form a new cluster with more partitions',
);
const UNDECIDED = refusal(
  'outcome-unknown',
  'the metadata group did not decide the change in time; check "kvorum cluster status" and repeat the command. If a majority of its ' +
    'members is lost permanently, run "kvorum cluster recover"',
);

export class ChangeRequests {
  readonly #clock: Clock;
  readonly #timings: Timings;
  readonly #host: ChangeHost;
  readonly #planning: Planning;
  readonly #timers = new Set<CancelTimer>();
  readonly #quotas = new QuotaChanges(
    (next) => this.#setTimer(0, next),
    (quotas, reply) => this.#start({ type: 'quotas', quotas }, false, reply),
  );

  constructor(clock: Clock, timings: Timings, planning: Planning, host: ChangeHost) {
    this.#planning = planning;
    this.#clock = clock;
    this.#timings = timings;
    this.#host = host;
  }

  serve(change: ClusterChange, dryRun: boolean, reply: Reply): void {
    if (change.type === 'add') {
      // The first unfit server refuses the whole change.
      return this.#examine(change.addresses, (spares, [refused]) =>
        refused === undefined ? this.#start({ type: 'add', spares }, dryRun, reply) : reply(refused),
      );
    }
    if (change.type === 'quotas' && !dryRun) return this.#quotas.add(change.quotas, reply);
    if (change.type === 'partitions')
      return this.#askMembers([], reply, (facts) => this.#start({ ...change, facts }, dryRun, reply));
    if (change.type !== 'recover') return this.#start(change, dryRun, reply);
    // Join requests are no reliable sign of life now: a spare may be waiting for the lost nodes to answer, or have been
    // lost with them.
    const layout = this.#host.local.groups?.layout;
    const known = layout === undefined ? [] : this.#host.spares(layout);
    const isKnown = (spare: Spare): boolean => known.some(({ instance }) => instance === spare.instance);
    this.#examine(
      known.map(({ address }) => address),
      (spares) => this.#startRecovery({ ...change, spares: spares.filter(isKnown) }, dryRun, reply),
    );
  }

  stop(): void {
    for (const cancel of this.#timers) cancel();
  }

  /** Without the metadata group, only the survivors' logs may know of a split. */
  #startRecovery(change: Recover, dryRun: boolean, reply: Reply): void {
    if (!restartsMetadata(change)) return this.#start(change, dryRun, reply);
    this.#askMembers(change.lost, reply, (facts) => this.#start({ ...change, facts }, dryRun, reply));
  }

  /**
   * Collects the facts of this node, and of the other members that are neither lost nor suspected. Refuses the change
   * if one of them does not answer.
   */
  #askMembers(lost: readonly NodeId[], reply: Reply, done: (facts: readonly SplitFacts[]) => void): void {
    const { local, caller } = this.#host;
    const { groups } = local;
    if (groups === undefined) return done([]);
    const isAsked = ({ id, leaving }: NodeLayout): boolean =>
      id !== groups.self && leaving !== 'lost' && !lost.includes(id) && !groups.suspects(id);
    const others = groups.layout.nodes.filter(isAsked);
    askForSplitFacts(caller, others, (facts) => {
      const silent = others.map(({ id }) => id).filter((id) => !facts.some(({ node }) => node === id));
      if (silent.length === 0) return done([splitFactsIn(groups.self, this.#host.status()), ...facts]);
      const cause = `${nodeName(groups.self)} cannot get the status of ${nodeNames(silent.slice(0, NAMES_MAX))}`;
      reply(refusal('unavailable', `${cause}; repair the links between the nodes, and repeat the command`));
    });
  }

  /**
   * Asks the servers for their status, in parallel. Each one is a spare, or has a refusal that says why it is unfit.
   */
  #examine(
    addresses: readonly Address[],
    done: (spares: readonly Spare[], refusals: readonly ReplyBody[]) => void,
  ): void {
    const { local, caller, address: member } = this.#host;
    const layout = local.groups?.layout;
    // These changes are refused, or do nothing, whatever the servers would answer.
    if (layout === undefined || addresses.length === 0) return done([], []);
    const results: (Spare | ReplyBody)[] = [];
    let missing = addresses.length;
    addresses.forEach((address, place) => {
      caller.call(address, { type: 'status' }, (result) => {
        results[place] = examineSpare(layout, member, address, result);
        missing -= 1;
        if (missing > 0) return;
        const refusals = results.filter((each) => 'type' in each);
        done(
          results.filter((each): each is Spare => !('type' in each)),
          refusals,
        );
      });
    });
  }

  #start(change: ResolvedChange, dryRun: boolean, reply: Reply): void {
    let isAnswered = false;
    const answer: Reply = (body) => {
      if (isAnswered) return;
      isAnswered = true;
      cancelDeadline();
      reply(body);
    };
    const cancelDeadline = this.#setTimer(this.#timings.changeAnswerMsMax, () => answer(UNDECIDED));
    let rounds = 0;
    const retry = (): void => void this.#setTimer(this.#timings.heartbeatRoundMs, attempt);
    const isWanted = (): boolean => !isAnswered;
    const onDoubtfulResult: Reply = (body) =>
      this.#judge(change, body, isWanted, (isDefeated) => (isDefeated ? retry() : answer(body)));
    const attempt = (): void => {
      if (isAnswered) return;
      rounds += 1;
      const mayWait = rounds <= DETECTION_ROUNDS_MAX;
      if (mayWait && this.#isDetecting()) return retry();
      // A recovery is refused for a sign of life, which a later silence must not overrule. Quotas and leaders do not
      // depend on suspicions.
      const isInDoubt = mayWait && !['recover', 'quotas', 'leaders'].includes(change.type) && this.#hasNewSuspect();
      this.#attempt(change, dryRun, isInDoubt ? onDoubtfulResult : answer, retry, isWanted);
    };
    attempt();
  }

  /**
   * Finds out whether a suspicion may have defeated the change: it was refused, or it is a rebalance that moves nothing
   * although it would if all nodes were up.
   */
  #judge(
    change: ResolvedChange,
    result: ReplyBody,
    isWanted: () => boolean,
    done: (isDefeated: boolean) => void,
  ): void {
    if (result.type !== 'layout') return done(result.type === 'refused');
    const { layout } = result;
    if (change.type !== 'rebalance' || layout === undefined || layout.goal !== undefined) return done(false);
    this.#planning.run(
      (plan) => applyChange(layout, change, { isDown: () => false }, plan),
      isWanted,
      (withAllUp) => done('layout' in withAllUp && withAllUp.layout !== layout),
    );
  }

  /** Whether this node has started so recently that it cannot tell yet which nodes are down. */
  #isDetecting(): boolean {
    const { local, arrivals } = this.#host;
    const { groups } = local;
    if (groups?.isNamed !== true) return false;
    return groups.layout.nodes.some(({ id }) => !groups.answers(id) && !groups.suspects(id) && !arrivals.has(id));
  }

  /** Whether a node has been suspected so briefly that it may only be short of CPU. */
  #hasNewSuspect(): boolean {
    const { groups } = this.#host.local;
    const briefMs = DETECTION_ROUNDS_MAX * this.#timings.heartbeatRoundMs;
    return groups?.layout.nodes.some(({ id }) => groups.suspects(id) && groups.missedForMs(id) < briefMs) === true;
  }

  #attempt(change: ResolvedChange, dryRun: boolean, answer: Reply, retry: () => void, isWanted: () => boolean): void {
    const { local, arrivals } = this.#host;
    const { groups } = local;
    if (groups?.isNamed !== true) return answer(NOT_A_MEMBER);
    if (
      change.type === 'partitions' &&
      !groups.shadows.needs.isSupported &&
      refuseUnsupported(groups.layout) === undefined
    )
      return answer(CANNOT_SPLIT);
    const base = groups.layout;
    const view = {
      isDown: sampleDown(base, (node) => groups.suspects(node) && !arrivals.has(node)),
      isFull: sampleDown(base, (node) => this.#host.isFull(node)),
    };
    this.#planning.run(
      (plan) => applyChange(base, change, view, plan),
      isWanted,
      (result) => {
        if ('refusal' in result) answer(refusalOf(result.refusal));
        else if (dryRun) answer({ type: 'layout', layout: result.layout });
        else if (local.groups !== groups || groups.layout !== base)
          this.#attempt(change, dryRun, answer, retry, isWanted);
        else this.#store(groups, change, result.layout, answer, retry);
      },
    );
  }

  #store(groups: Member, change: ResolvedChange, layout: Layout, answer: Reply, retry: () => void): void {
    const { local } = this.#host;
    const succeed = (): void => answer({ type: 'layout', layout });
    if (change.type === 'recover' && restartsMetadata(change)) {
      // No quorum can decide this layout. The other survivors learn it from this node's heartbeats.
      groups.adoptLayout(layout);
      return local.persist([layoutRecord(groups.layout)], succeed);
    }
    proposeLayout(groups, layout, (outcome) => (outcome === 'stored' ? succeed() : retry()));
  }

  #setTimer(delayMs: number, callback: () => void): CancelTimer {
    const cancelTimer = this.#clock.setTimer(delayMs, () => {
      this.#timers.delete(cancel);
      callback();
    });
    const cancel = (): void => {
      this.#timers.delete(cancel);
      cancelTimer();
    };
    this.#timers.add(cancel);
    return cancel;
  }
}

function restartsMetadata({ groups }: Recover): boolean {
  return groups.some(({ group }) => group === METADATA_GROUP);
}
