/** One run of a scenario: a simulated cluster, its workload, the scenario's faults, and the checks at the end. */
import type { Layout, Limits, Timings } from '@kvorum/common';
import {
  decodeUtf8,
  defaultTimings,
  encodeUtf8,
  groupOfKey,
  marked,
  METADATA_PROTOCOL,
  settingsWith,
  takeMarks,
} from '@kvorum/common';
import { leaderOrder, withStrictMode } from '@kvorum/common/internal';
import type { ClientCore } from '@kvorum/client/core';
import { defaultClientTimings } from '@kvorum/client/core';
import type { ProtocolTable, ReplicationProtocol, Traits } from '@kvorum/server/core';
import { protocols as knownProtocols, UnknownProtocol } from '@kvorum/server/core';
import { Agreement } from './agreement.ts';
import { Configurations } from './configurations.ts';
import { Divisions } from './divisions.ts';
import { disorder, divergence } from './own-level.ts';
import type { HistoryFigures } from '../checkers/index.ts';
import {
  activityBetween,
  checkHistory,
  countIncrements,
  differingGroups,
  exactlyOnceComplaints,
  sessionComplaints,
  sumComplaints,
  vacuityComplaints,
} from '../checkers/index.ts';
import type { Deed } from '../faults/nemesis.ts';
import { Nemesis } from '../faults/nemesis.ts';
import { Operator } from '../faults/operator.ts';
import type { WorkloadOptions } from '../workload/workload.ts';
import { defaultWorkload, sumOf, Workload } from '../workload/workload.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';
import type { Branch } from '../world/random-stream.ts';
import { RandomStream } from '../world/random-stream.ts';
import { Roster } from '../world/roster.ts';
import { World } from '../world/world.ts';

export interface RunOptions {
  readonly seed: number;
  /** Simulated seconds of load and faults. */
  readonly seconds: number;
  /** Overrides the scenario's number of nodes. */
  readonly nodes?: number | undefined;
  /** Overrides the scenario's replication protocol for partitions. */
  readonly protocol?: string | undefined;
  /** The maximum number of clients. */
  readonly clients?: number | undefined;
  /** The maximum number of operations that the workload starts. */
  readonly operations?: number | undefined;
  /** The numbers of the faults to omit. */
  readonly without?: readonly number[] | undefined;
  /** The times at which the run switches to other seeds, in ascending order. */
  readonly branches?: readonly Branch[] | undefined;
  /** The longest turn of an event loop, in microseconds. By default the seed chooses it. */
  readonly turnUsMax?: number | undefined;
  /** Whether the nodes check every invariant, and stop the run at a violation. Default: true. */
  readonly isStrict?: boolean | undefined;
}

/** The result of one of the checks that every run has. */
export interface RunVerdict {
  readonly name: string;
  /** A summary of what the check examined. */
  readonly detail: string;
  /** The violations. Empty if the check passed. */
  readonly complaints: readonly string[];
}

export interface RunResult {
  readonly scenario: string;
  readonly seed: number;
  /** All violations. Empty if the run passed. */
  readonly complaints: readonly string[];
  /** The results of the checks that every run has. A scenario's own checks appear only in `complaints`. */
  readonly verdicts: readonly RunVerdict[];
  readonly traceHash: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly figures: HistoryFigures | undefined;
  readonly deeds: readonly Deed[];
  /** How often rare branches of the product were taken. */
  readonly marks: Readonly<Record<string, number>>;
  /**
   * The scenario's counters and measurements. A name that ends in ` ms` holds the longest time measured. A name that
   * ends in ` share` holds the lowest fraction measured, from 0 to 1.
   */
  readonly counts: Readonly<Record<string, number>>;
  /** The last lines of the trace. */
  readonly trace: readonly string[];
}

export interface Scenario {
  readonly name: string;
  /** What happens and what must hold. */
  readonly summary: string;
  readonly nodes: number;
  /** Further processes, which wait as spares. */
  readonly spares?: number;
  readonly zones?: number;
  /** The host of each process. */
  readonly hosts?: readonly string[];
  readonly partitions?: number;
  readonly replication?: number;
  /** Whether all nodes start with the same `--seeds`. By default, the other nodes join the first one with `-s`. */
  readonly seeds?: boolean;
  /** Whether `form` gives the cluster a single leader, as `kvorum cluster set leaders single` does. */
  readonly hasSingleLeader?: boolean;
  /** Whether three founders choose their shape: one partition, with a single leader until a split. */
  readonly hasDefaultShape?: boolean;
  /** Chooses the cluster's shape from the seed. It overrides the fields above. */
  shape?(random: RandomStream): Shape;
  /** The default duration, in simulated seconds. */
  readonly seconds: number;
  /** The longest turn of an event loop, in microseconds. By default the seed chooses it. */
  readonly turnUsMax?: number;
  /** How long a disk commit takes, microseconds. */
  readonly commitUs?: readonly [min: number, max: number];
  /** Whether the faults are a random mix, in which some may have no effect. */
  readonly mixed?: boolean;
  /** Limits that are smaller than in production. */
  limits?(random: RandomStream): Partial<Limits>;
  /** Timings that differ from production. */
  readonly timings?: Partial<Timings>;
  /** Whether the scenario is too large for the tests, and so runs only when it is named. */
  readonly onDemand?: boolean;
  /**
   * The partitions' replication protocol, and the protocols that nodes support. Both default to those of production.
   */
  readonly protocol?: string;
  readonly protocols?: ProtocolTable;
  /** The hash of the token `admin`, if a client uses it. */
  readonly adminHash?: string;
  /** Returns why the scenario does not apply to the protocol, or undefined if it applies. */
  unsuited?(protocol: ReplicationProtocol): string | undefined;
  run(run: Run): void;
}

/** The minimum activity below which a run proves too little. All bounds are fractions from 0 to 1. */
export interface ActivityBounds {
  /** The answered operations of the whole run, as a fraction of those that the workload could have completed. */
  readonly okShareMin: number;
  /** The same fraction for the period with faults. Default: `okShareMin`. */
  readonly faultyShareMin?: number;
  /** The answered operations, as a fraction of those that were started. Default: 0.9. */
  readonly okRateMin?: number;
}

export interface Shape {
  readonly nodes: number;
  readonly spares?: number;
  readonly zones?: number | undefined;
  readonly hosts?: readonly string[];
  readonly replication: number;
  readonly partitions: number;
}

/** Thrown to stop a run that cannot continue after a failed requirement. */
class Abandoned extends Error {}

/** The unit in which elections are measured. */
export const ELECTION_TIMEOUT_MS = defaultTimings.electionTimeoutMs;

const FORMATION_MS_MAX = 2000;
const LEADER_MS_MAX = 3000;
/** A node that has failed repeatedly as a leader may wait this long before it gets its groups back. */
const PROBATION_MS_MAX = 64 * defaultTimings.leaderWarmUpMs;
/** After the last fault: every group serves again within this time. */
const RECOVERY_MS_MAX = 5000;
/** After the last write, replicas must become equal within this time plus the time of a snapshot transfer. */
const EQUAL_MS_MAX = 10 * ELECTION_TIMEOUT_MS;
const TRANSFER_MS_MAX = 1000;
/** Far below production's threshold, because a simulated group never writes megabytes. */
const FLUSH_BYTES = 5000;
/**
 * A node must answer every request within this time. The longest wait is for a forwarded request that was lost: 10
 * rounds of 300 ms.
 */
const FORGOTTEN_MS_MAX = 3300;
/** A shorter period with faults is not checked for a minimum of answered operations. */
const FAULTY_MS_MIN = 1000;
/** The fraction of the required operations that must overlap another operation on the same key. */
const OVERLAPPING_SHARE_MIN = 0.03;
const CANARY_PAUSE_US = 10_000;
/** The interval between comparisons of the replicas' states, which are slow. */
const LOOK_MS = 20;

export class Run {
  readonly world: World;
  readonly nemesis: Nemesis;
  readonly roster: Roster;
  readonly operator: Operator;
  readonly options: RunOptions;
  readonly limits: Limits;
  /** The partitions' replication protocol, and its traits. */
  readonly protocol: string;
  readonly traits: Traits;
  /** Whether the protocol lets a member that has lost data rejoin as a learner. */
  readonly hasLearners: boolean;
  /** For the scenario's own choices. */
  readonly random: RandomStream;
  /**
   * The random stream for slow reads in a mix of faults. Undefined if this seed has none, or if the protocol keeps no
   * applied state.
   */
  readonly readFaults: RandomStream | undefined;
  readonly counts: Record<string, number> = {};
  readonly #agreement: Agreement;
  readonly #configurations: Configurations;
  readonly #divisions: Divisions;
  readonly #mixed: boolean;
  readonly #hasSingleLeader: boolean;
  readonly #complaints: string[] = [];
  readonly #verdicts: RunVerdict[] = [];
  #load: Workload | undefined;
  #canary: ClientCore | undefined;
  #figures: HistoryFigures | undefined;
  /** The time of the first call of `heal`. */
  #healedMs: number | undefined;

  constructor(scenario: Scenario, options: RunOptions) {
    const { protocols = knownProtocols } = scenario;
    this.protocol = options.protocol ?? scenario.protocol ?? METADATA_PROTOCOL;
    const protocol = protocols.get(this.protocol);
    if (protocol === undefined) throw new UnknownProtocol({ id: 1, protocol: this.protocol }, protocols.keys());
    this.traits = protocol.traits;
    this.hasLearners = protocol.hasLearners === true;
    const shape = scenario.shape?.(new RandomStream(options.seed, 'shape')) ?? scenario;
    const nodes = options.nodes ?? shape.nodes;
    const ownLimits = scenario.limits?.(new RandomStream(options.seed, 'limits'));
    // A scenario's small limits must apply as they are written, also with few partitions.
    const limits = ownLimits && { ...ownLimits, sharesPerGroupMax: 1, sessionSharesMax: 1 };
    // Scenarios change nodes' addresses in quick succession, hence the short `claimRefusedMsMax`.
    const settings = settingsWith({
      limits: { flushBytes: FLUSH_BYTES, ...limits },
      timings: { claimRefusedMsMax: 1, ...scenario.timings },
    });
    this.world = new World({
      seed: options.seed,
      turnUsMax: options.turnUsMax ?? scenario.turnUsMax,
      ...(scenario.commitUs && { commitUs: scenario.commitUs }),
      nodes,
      spares: shape.spares,
      zones: shape.zones,
      hosts: shape.hosts,
      settings,
      protocol: this.protocol,
      protocols,
      adminHash: scenario.adminHash,
      partitions: shape.partitions ?? 4,
      hasDefaultShape: scenario.hasDefaultShape === true && nodes === 3,
      replication: Math.min(shape.replication ?? 3, nodes),
      ...(scenario.seeds === true ? { seeds: nodes } : {}),
    });
    for (const branch of options.branches ?? []) this.world.branch(branch);
    this.nemesis = new Nemesis(this.world, new Set(options.without));
    this.roster = new Roster(this.world);
    this.operator = new Operator(this.world, this.nemesis, this.roster);
    this.options = options;
    this.limits = settings.limits;
    this.random = this.world.random.stream('faults');
    const readFaults = this.world.random.stream('read faults');
    this.readFaults = this.traits.order === 'log' && readFaults.chance(0.4) ? readFaults : undefined;
    this.#agreement = new Agreement(this.world, this.roster);
    this.#configurations = new Configurations(this.world);
    this.#divisions = new Divisions(this.world, this.roster);
    this.#mixed = scenario.mixed === true;
    this.#hasSingleLeader = scenario.hasSingleLeader === true;
  }

  get complaints(): readonly string[] {
    return this.#complaints;
  }

  /** What was checked so far. */
  get verdicts(): readonly RunVerdict[] {
    return this.#verdicts;
  }

  get figures(): HistoryFigures | undefined {
    return this.#figures;
  }

  get load(): Workload {
    if (this.#load === undefined) throw new Error('the scenario has no load');
    return this.#load;
  }

  get durationMs(): number {
    return this.options.seconds * 1000;
  }

  expect(holds: boolean, complaint: string): void {
    if (!holds) this.#complaints.push(complaint);
  }

  /** Like {@link expect}, but abandons the run if the condition is false. */
  require(holds: boolean, complaint: string): void {
    if (holds) return;
    this.#complaints.push(complaint);
    this.#abandon();
  }

  /** Runs until the condition holds, and requires that it does within the limit. */
  requireWithin(limitMs: number, holds: () => boolean, complaint: string): void {
    this.require(this.world.runUntil(holds, limitMs), complaint);
  }

  /**
   * Skips the final checks, but reports the nodes that found damage on a sound disk: they may be why the cluster
   * stalled.
   */
  #abandon(): never {
    const damaged = this.world.sound.filter((process) => this.world.brokenBecause(process) !== undefined);
    this.#complaints.push(...damaged.map((process) => this.#notBack(process)));
    throw new Abandoned();
  }

  #notBack(process: ProcessId): string {
    return `${processName(process)} is not back: ${this.world.brokenBecause(process) ?? 'down'}`;
  }

  count(name: string, by = 1): void {
    this.counts[name] = (this.counts[name] ?? 0) + by;
  }

  /** Records a duration. Only the longest one is kept. */
  longest(name: string, ms: number): void {
    this.counts[name] = Math.max(this.counts[name] ?? 0, ms);
  }

  /** Records a fraction. Only the lowest one is kept. */
  least(name: string, share: number): void {
    this.counts[name] = Math.min(this.counts[name] ?? Infinity, share);
  }

  /** Starts the founders, waits until all groups have leaders, and then starts the spares. */
  form(): void {
    this.world.startInOrder();
    this.requireWithin(FORMATION_MS_MAX, () => this.allHealthy(), 'the cluster did not form within 2 s');
    if (this.#hasSingleLeader) this.setLeaders({});
    // This also connects the probing client before any fault begins.
    this.requireProgress(FORMATION_MS_MAX, 'after the formation');
    for (const spare of this.world.processes.slice(this.world.options.nodes)) this.world.start(spare);
  }

  /** Changes the setting of a healthy cluster, and waits until the leaders have moved. Undefined means `even`. */
  setLeaders(singleLeader: Layout['singleLeader']): void {
    const outcome = this.operator.insist({ type: 'leaders', singleLeader }, FORMATION_MS_MAX);
    if (typeof outcome === 'string') return this.require(false, `setting the leaders was refused: ${outcome}`);
    const hasLayout = (process: ProcessId): boolean => (this.world.node(process)?.layout?.epoch ?? 0) >= outcome.epoch;
    this.requireWithin(FORMATION_MS_MAX, () => this.roster.members.every(hasLayout), 'a member missed the setting');
    this.awaitLeadersAtHome();
  }

  /**
   * Waits until every group has its preferred leader. A later transfer to that leader would look like a leader change
   * without a fault.
   */
  awaitLeadersAtHome(): void {
    if (this.traits.leader !== 'one') return;
    const groups = Array.from({ length: this.world.partitions + 1 }, (_, group) => group);
    const isAtHome = (group: number): boolean => {
      const node = this.world.node(this.leaderOf(group));
      const layout = node?.layout;
      return node?.group(group)?.leader === (layout && leaderOrder(layout, layout.groups[group]?.members ?? [])[0]);
    };
    const probationMs = this.nemesis.deeds.length > 0 ? PROBATION_MS_MAX : 0;
    this.requireWithin(
      probationMs + 2 * defaultTimings.leaderTransferPauseMs,
      () => groups.every(isAtHome),
      'groups are not led by whom they prefer',
    );
  }

  /** Waits until the group has a leader, and returns the leader's process. */
  leaderOf(group: number): ProcessId {
    const find = (): ProcessId | undefined =>
      this.world.up.find((process) => this.world.node(process)?.group(group)?.serves === true);
    this.requireWithin(LEADER_MS_MAX, () => find() !== undefined, `group ${group} has no leader`);
    return find() as ProcessId;
  }

  allHealthy(): boolean {
    return this.world.processes.every((process) => this.#isHealthyIfMember(process));
  }

  #isHealthyIfMember(process: ProcessId): boolean {
    return this.roster.isOutside(process) || this.world.node(process)?.healthy === true;
  }

  startLoad(options: Partial<WorkloadOptions> = {}): void {
    const wanted = { ...defaultWorkload, asked: this.traits.operations, ...options };
    const clients = Math.min(wanted.clients, this.options.clients ?? Infinity);
    const operationsMax = this.options.operations ?? Infinity;
    this.#load = new Workload(this.world, { ...wanted, clients, operationsMax });
  }

  /** Ends all faults, restarts the nodes that are down, and requires that writes are acknowledged again. */
  heal(): void {
    this.nemesis.heal();
    this.#healedMs ??= this.world.nowMs;
    this.longest('progress after healing ms', this.requireProgress(RECOVERY_MS_MAX, 'after healing'));
  }

  /** Requires an acknowledged write in every partition within `limitMs`. Returns the time taken, in milliseconds. */
  requireProgress(limitMs: number, when: string): number {
    const core = this.#openCanary();
    const keys = probeKeys(this.roster.layout);
    const startMs = this.world.nowMs;
    const open = new Set(keys);
    const put = (key: Uint8Array): void => {
      const leftMs = startMs + limitMs - this.world.nowMs;
      if (leftMs <= 0) return;
      core.submit({ type: 'put', key, value: key }, leftMs, (outcome) => {
        // The put may have failed because the client's session expired, so retry it.
        if (outcome instanceof Error) this.world.schedule.after(CANARY_PAUSE_US, () => put(key));
        else open.delete(key);
      });
    };
    for (const key of keys) put(key);
    this.requireWithin(limitMs, () => open.size === 0, `no progress ${when} within ${limitMs} ms`);
    return this.world.nowMs - startMs;
  }

  /** Returns the client that probes for progress. The first call creates it. */
  #openCanary(): ClientCore {
    if (this.#canary !== undefined) return this.#canary;
    const { core, clock } = this.world.client();
    // Poll the layout as the library does for an idle client, because all nodes that it knows may be replaced.
    const poll = (): void => {
      core.pollLayout();
      clock.setTimer(defaultClientTimings.layoutPollMs, poll);
    };
    if ((this.world.options.spares ?? 0) > 0) clock.setTimer(defaultClientTimings.layoutPollMs, poll);
    let layout: Layout | undefined;
    core.whenReady(RECOVERY_MS_MAX, (outcome) => {
      if (!(outcome instanceof Error)) layout = outcome;
    });
    this.world.runUntil(() => layout !== undefined, RECOVERY_MS_MAX);
    this.require(layout !== undefined, 'a new client did not learn the layout');
    this.#canary = core;
    return core;
  }

  /** Stops the workload, and runs the checks that every run has. */
  finish({ okShareMin, faultyShareMin = okShareMin, okRateMin = 0.9 }: ActivityBounds): void {
    this.load.stop();
    const ended = this.world.runUntil(() => this.load.idle, 30_000);
    const open = 'operations were still open 30 s after the load ended';
    this.#judge('every operation ended', `${this.load.calls.length} operations`, ended ? [] : [open]);
    if (!ended) this.#abandon();
    const quietMs = this.world.nowMs;
    const prompt = `${this.load.calls.length} operations`;
    const lost = marked('session-lost-with-unknown-outcome');
    const early = `${this.load.endedUnknown} operations ended early with an unknown outcome, of ${lost} that lost their session`;
    this.#judge('each operation ends in its time, as a client may end it', prompt, [
      ...this.load.complaints.list(),
      ...(this.load.endedUnknown > lost ? [early] : []),
    ]);
    this.#checkNodes();
    this.#checkForgotten();
    this.#checkReplicas(quietMs);
    this.#checkCounters();
    this.#checkSums();
    const { calls } = this.load;
    const { verdict, figures, findings } = checkHistory(calls);
    this.#figures = figures;
    const explanation = `${verdict}: ${findings.map((finding) => finding.explanation).join('\n')}`;
    const checked = `${figures.checkedOperations} operations on ${figures.keys} keys`;
    if (this.traits.levels.includes('linearizable')) {
      this.#judge('linearizable', checked, verdict === 'linearizable' ? [] : [explanation]);
      this.#judge('session guarantees', checked, sessionComplaints(calls));
    } else {
      this.#judge('members converge', checked, divergence(this.world, calls, RECOVERY_MS_MAX, ELECTION_TIMEOUT_MS));
      const isSequential = this.traits.levels.includes('sequential');
      if (isSequential) this.#judge('sequential', checked, disorder(this.world, this.load));
    }
    const okMin = this.#expected(this.load.possible(), okShareMin);
    this.least('answered of what was possible share', figures.ok / this.load.possible());
    this.least('answered of what was asked share', figures.ok / figures.calls);
    const much = `${figures.ok} operations answered, ${figures.overlapping} of them next to another on their key`;
    this.#judge('enough happened', much, [
      ...vacuityComplaints(figures, { okMin, okRateMin, overlappingMin: okMin * OVERLAPPING_SHARE_MIN }),
      ...this.#vacuousFaults(faultyShareMin),
    ]);
    const { compared, complaints } = this.#agreement;
    this.count('decided entries compared', compared);
    const hasLogs = this.traits.order === 'log' && this.#copies >= 2;
    const nothing = compared > 0 || !hasLogs ? [] : ['no decided entry was seen on two replicas'];
    this.#judge('logs and states agree', `${compared} decided entries compared`, [
      ...complaints,
      ...this.#configurations.complaints,
      ...this.#divisions.complaints,
      ...nothing,
    ]);
  }

  #judge(name: string, detail: string, complaints: readonly string[]): void {
    this.#verdicts.push({ name, detail, complaints });
    this.#complaints.push(...complaints);
  }

  #checkCounters(): void {
    const { core } = this.world.client();
    const complaints: string[] = [];
    let total = 0;
    for (const key of this.load.counterKeys) {
      let final: number | undefined;
      core.submit({ type: 'get', key: encodeUtf8(key) }, 5000, (outcome) => {
        if (outcome instanceof Error) complaints.push(`counter ${key} could not be read: ${outcome.message}`);
        final =
          outcome instanceof Error || outcome.type !== 'value' || !outcome.found
            ? 0
            : Number(decodeUtf8(outcome.found.value));
      });
      this.world.runUntil(() => final !== undefined, 6000);
      const increments = countIncrements(this.load.calls, key);
      complaints.push(...exactlyOnceComplaints({ key, increments, final: final ?? 0 }));
      total += increments.reduce((sum, entry) => sum + entry.acknowledged, 0);
    }
    this.count('increments acknowledged', total);
    this.#judge('counters count each increment once', `${total} increments acknowledged`, complaints);
  }

  #checkSums(): void {
    const { sums, sumKeys } = this.load;
    const complaints: string[] = [];
    for (const key of sumKeys) {
      const final = this.#readSum(key);
      if (final === undefined) complaints.push(`sum ${key} could not be read`);
      else {
        complaints.push(
          ...sumComplaints(
            key,
            sums.filter((call) => call.key === key),
            final,
          ),
        );
      }
    }
    const additions = sums.filter(({ kind, value }) => kind === 'add' && value !== 'unknown').length;
    this.count('additions acknowledged', additions);
    this.#judge('sums count each addition once, in order', `${additions} additions acknowledged`, complaints);
  }

  #readSum(key: string): number | undefined {
    const { core } = this.world.client();
    let done = false;
    let final: number | undefined;
    core.submit({ type: 'get', key: encodeUtf8(key) }, 5000, (outcome) => {
      done = true;
      final = sumOf(outcome);
    });
    this.world.runUntil(() => done, 6000);
    return final;
  }

  /**
   * Checks that every node with an intact disk is running again. A node that wrongly reported damage fails this check.
   */
  #checkNodes(): void {
    const { world } = this;
    const isBack = (process: ProcessId): boolean =>
      world.node(process) !== undefined && this.#isHealthyIfMember(process);
    const missing = (): number[] => world.sound.filter((process) => !isBack(process));
    world.runUntil(() => missing().length === 0, RECOVERY_MS_MAX);
    const complaints = missing().map((process) => this.#notBack(process));
    this.#judge(
      'every node is back',
      `${world.sound.length} of ${world.processes.length} with a sound disk`,
      complaints,
    );
  }

  /** Checks that the nodes answer every request, even one whose client no longer waits. */
  #checkForgotten(): void {
    const { world } = this;
    const forgetful = (): ProcessId[] => world.up.filter((process) => (world.node(process)?.pendingRequests ?? 0) > 0);
    const startMs = world.nowMs;
    const limitMs = Math.max(FORGOTTEN_MS_MAX, defaultTimings.forwardRoundsMax * this.longestRoundMs + 300);
    world.runUntil(() => forgetful().length === 0, limitMs);
    this.longest('last request answered after ms', world.nowMs - startMs);
    const complaints = forgetful().map(
      (process) => `${processName(process)} has not answered ${world.node(process)?.pendingRequests} requests`,
    );
    this.#judge('no request is forgotten', `by ${world.up.length} nodes`, complaints);
  }

  /**
   * The longest current heartbeat round of any node, in whole milliseconds. After slow replies, rounds and election
   * timeouts stay long for a while.
   */
  get longestRoundMs(): number {
    const { world } = this;
    const delays = world.up.map((process) => world.node(process)?.report().heartbeatDelayMs ?? 0);
    return Math.ceil(Math.max(...delays));
  }

  /** The minimum number of a group's replicas that must be compared. */
  get #copies(): number {
    return Math.min(2, this.world.options.replication);
  }

  /** The sum of the decided indexes of all running replicas. It changes whenever a replica learns of a decision. */
  get #decidedEntries(): number {
    const { world } = this;
    const replicas = world.up.flatMap((process) => world.node(process)?.report().groups ?? []);
    return replicas.reduce((sum, { decidedIndex = 0 }) => sum + decidedIndex, 0);
  }

  /**
   * Once nothing is written any more, every replica of a group has the same state on disk. The load ended at `quietMs`,
   * but leaders may still finish background work. The time limit therefore restarts once, from their last entry.
   */
  #checkReplicas(quietMs: number): void {
    const { world } = this;
    const differing = (): number[] => differingGroups(this.#agreement.states(), this.#copies);
    // A lost snapshot chunk is requested again after some heartbeat rounds, which stay long for a while after links
    // were slow.
    const transferMs = Math.max(TRANSFER_MS_MAX, (defaultTimings.snapshotRepeatRounds + 1) * this.longestRoundMs);
    let decided = this.#decidedEntries;
    let lastEntryMs = quietMs;
    const areEqual = (): boolean => {
      const decidedNow = this.#decidedEntries;
      if (decidedNow !== decided) lastEntryMs = world.nowMs;
      decided = decidedNow;
      return differing().length === 0;
    };
    const becomeEqualAfter = (startMs: number): boolean =>
      world.runUntil(areEqual, Math.max(0, startMs + EQUAL_MS_MAX + transferMs - world.nowMs), LOOK_MS);
    const settled = becomeEqualAfter(quietMs) || becomeEqualAfter(lastEntryMs);
    const tookMs = this.world.nowMs - quietMs;
    const complaints = settled ? [] : [`replicas differ in groups ${differing().join(', ')}`];
    this.#judge('replicas become equal', `after ${tookMs} ms`, complaints);
    this.longest('replicas equal after ms', tookMs);
  }

  /**
   * Reports each kind of fault that had no effect in the whole run. A random mix may have a few such faults of each
   * kind.
   */
  #idleKinds(inflicted: readonly Deed[]): string[] {
    const kinds = [...new Set(inflicted.map(({ kind }) => kind))];
    return kinds.flatMap((kind) => {
      const deeds = inflicted.filter((deed) => deed.kind === kind);
      const enough = this.#mixed ? deeds.length >= IDLE_DEEDS_MAX : true;
      return enough && !deeds.some(({ fired }) => fired) ? [`no ${kind} did anything, of ${deeds.length}`] : [];
    });
  }

  /**
   * The number of operations that must be answered: the expected count less two standard deviations, and at least 1.
   */
  #expected(possible: number, shareMin: number): number {
    const expected = shareMin * possible;
    return Math.max(1, Math.floor(expected - 2 * Math.sqrt(expected)));
  }

  /**
   * Reports why the faults prove too little: they had no effect, or too few operations were answered while they lasted.
   */
  #vacuousFaults(okShareMin: number): string[] {
    const inflicted = this.nemesis.deeds.filter((deed) => !deed.spared);
    const [first] = inflicted.filter((deed) => deed.fired);
    if (first === undefined) return inflicted.length === 0 ? [] : ['no fault did anything'];
    const untilMs = this.#healedMs ?? this.world.nowMs;
    const complaints = this.#idleKinds(inflicted);
    if (untilMs - first.atMs < FAULTY_MS_MIN) return complaints;
    const possible = this.load.possible(first.atMs, untilMs);
    const needed = this.#expected(possible, okShareMin);
    const { ok, overlapping } = activityBetween(this.load.calls, first.atMs * 1000, untilMs * 1000);
    this.least('answered under faults share', ok / possible);
    if (ok < needed) complaints.push(`only ${ok} operations were answered under faults, ${needed} needed`);
    if (overlapping < Math.floor(needed * OVERLAPPING_SHARE_MIN))
      complaints.push(`only ${overlapping} operations under faults overlap another`);
    return complaints;
  }
}

/** One key in each partition. */
function probeKeys(layout: Layout): Uint8Array[] {
  const keys = new Map<number, Uint8Array>();
  for (let index = 0; keys.size < layout.groups.length - 1; index += 1) {
    const key = encodeUtf8(`probe-${index}`);
    keys.set(groupOfKey(layout, key), key);
  }
  return [...keys.values()];
}

/** In a random mix, a kind of fault counts as broken if it is injected this often without any effect. */
const IDLE_DEEDS_MAX = 12;

export function runScenario(scenario: Scenario, options: RunOptions): RunResult {
  takeMarks();
  const run = new Run(scenario, options);
  let thrown: string | undefined;
  try {
    withStrictMode(options.isStrict ?? true, () => scenario.run(run));
  } catch (error) {
    if (!(error instanceof Abandoned)) thrown = error instanceof Error ? (error.stack ?? error.message) : String(error);
  }
  const { network, trace } = run.world;
  return {
    scenario: scenario.name,
    seed: options.seed,
    complaints: thrown === undefined ? run.complaints : [...run.complaints, `threw ${thrown}`],
    verdicts: run.verdicts,
    traceHash: trace.hash,
    simulatedMs: run.world.nowMs,
    events: trace.events,
    figures: run.figures,
    deeds: run.nemesis.report(),
    marks: takeMarks(),
    counts: { ...run.counts, ...network.figures },
    trace: trace.lines,
  };
}
