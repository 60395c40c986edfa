/**
 * The parts of a member that change the cluster: requests of operators, the coordinator, spares and layout polls. This
 * file wires them to the heartbeat rounds and to the peers. docs/internals/membership.md gives an overview.
 *
 * Any member serves a `change` request by proposing the changed layout. A `recover` that includes group 0 cannot be
 * decided, so the contacted node adopts that layout directly, and heartbeats spread it.
 *
 * A spare sends join requests to the members in turn, and each member tells the others, so any coordinator knows it.
 * Healing uses a spare that was heard from recently and has disk space. `recover` instead asks the spares for their
 * status, because they may still be waiting for the lost nodes to answer.
 *
 * Invariant: under a layout that needs the raise, it only polls for layouts.
 */
import type {
  Address,
  Clock,
  ClusterChange,
  Dialer,
  Layout,
  Logger,
  Metrics,
  NodeId,
  ReplyBody,
  Settings,
} from '@kvorum/common';
import { EPOCH_MAX, formatAddress, METADATA_GROUP } from '@kvorum/common';
import type { NodeStatus, OutsiderStatus } from '@kvorum/common/internal';
import { needsRaise } from '@kvorum/common/internal';
import type { Spare } from '../../layout/roster.ts';
import type { Member, ThisNode } from '../membership/member.ts';
import type { ControlMessage } from '../../messages/peer-protocol.ts';
import { NodeCaller } from '../peers/node-caller.ts';
import type { ReplicatedLogStorage } from '../../storage/storage-ports.ts';
import { Arrivals } from './arrivals.ts';
import { ChangeLog } from './change-log.ts';
import { ChangeRequests } from './change-requests.ts';
import { Coordinator } from './coordinator.ts';
import { IdleChange } from './idle-change.ts';
import { LayoutPoll } from './layout-poll.ts';
import { proposeLayout } from './propose-layout.ts';
import { Planning } from './planning.ts';
import { Spares } from './spares.ts';
import { splitReportOf, SplitReports } from './split-reports.ts';
import { Witnesses } from './witnesses.ts';

interface ControlPorts {
  readonly clock: Clock;
  readonly dialer: Dialer;
  readonly logger: Logger;
  readonly logStorage: ReplicatedLogStorage;
}

interface ControlOptions {
  readonly address: Address;
  readonly zone?: string | undefined;
}

export interface ControlHost {
  readonly local: ThisNode;
  readonly settings: Settings;
  readonly metrics: Metrics;
  status(): NodeStatus;
  send(to: NodeId, message: ControlMessage): void;
}

export class ControlPlane {
  readonly #ports: ControlPorts;
  readonly #options: ControlOptions;
  readonly #host: ControlHost;
  readonly #caller: NodeCaller;
  readonly #planning: Planning;
  readonly #requests: ChangeRequests;
  readonly #spares: Spares;
  /** Only the status uses these. The members do not relay them, because its reader asks every member. */
  readonly #outdatedSpares: Spares;
  readonly #arrivals: Arrivals;
  readonly #layoutPoll: LayoutPoll;
  readonly #log: ChangeLog;
  readonly #idle: IdleChange;
  readonly #splitReports = new SplitReports();
  /** Undefined until the node is a member. */
  #current: { isProposingZone: boolean; readonly coordinator: Coordinator; readonly witnesses: Witnesses } | undefined;

  constructor(ports: ControlPorts, options: ControlOptions, host: ControlHost) {
    const { local, settings, metrics } = host;
    const { timings } = settings;
    this.#ports = ports;
    this.#options = options;
    this.#host = host;
    this.#caller = new NodeCaller(ports, timings.checkInAnswerMsMax);
    this.#arrivals = new Arrivals(ports.clock, timings);
    this.#planning = new Planning(ports.clock);
    this.#requests = new ChangeRequests(ports.clock, timings, this.#planning, {
      local,
      caller: this.#caller,
      arrivals: this.#arrivals,
      address: options.address,
      status: () => host.status(),
      spares: (layout) => this.#spares.candidates(layout),
      isFull: (node) => this.#current?.coordinator.isFull(node) ?? false,
    });
    this.#spares = new Spares(ports.clock, timings);
    this.#outdatedSpares = new Spares(ports.clock, timings);
    this.#layoutPoll = new LayoutPoll(ports.clock, timings, this.#caller, (layout) =>
      local.groups?.adoptLayout(layout),
    );
    this.#log = new ChangeLog(ports.logger, metrics);
    this.#idle = new IdleChange(ports.clock);
  }

  /** The control plane's fields of the status report. Only a member has them. */
  get status(): Pick<
    NodeStatus,
    'spares' | 'outdatedSpares' | 'removed' | 'changeIdleMs' | 'splitNeeds' | 'shadows' | 'loggedCounts'
  > {
    const member = this.#member();
    if (member === undefined) return {};
    const { layout, shadows } = member;
    const { bytes, commonBytes, spareBytes, durationMs } = shadows.needs;
    const { report } = shadows;
    const logged = [...member.replicas.values()].map(({ cuts }) => cuts.loggedCounts ?? []);
    const [loggedCounts] = logged.filter(({ length }) => length > 0).sort((a, b) => b.length - a.length);
    const describe = (node: Spare): OutsiderStatus => ({
      ...node,
      address: formatAddress(node.address),
      zone: node.zone,
    });
    return {
      spares: this.#spares.waiting(layout).map(describe),
      outdatedSpares: this.#outdatedSpares.waiting(layout).map(describe),
      removed: this.#spares.retired(layout).map(describe),
      changeIdleMs: this.#idle.stalledForMs(layout.epoch),
      splitNeeds: {
        bytes,
        commonBytes,
        spareBytes: spareBytes === Infinity ? undefined : Math.floor(spareBytes),
        durationMs,
      },
      shadows: report && { isReady: report.isReady, copiedBytes: report.copiedBytes, totalBytes: report.totalBytes },
      loggedCounts,
    };
  }

  /** The node has opened its replicas, for the first time or again. */
  start(groups: Member): void {
    const { settings } = this.#host;
    const send: ControlHost['send'] = (to, message) => this.#host.send(to, message);
    const witnesses = new Witnesses(this.#ports.clock, settings.timings, groups, send);
    const observations = {
      spares: this.#spares,
      arrivals: this.#arrivals,
      witnesses,
      splitReports: this.#splitReports,
    };
    const coordinator = new Coordinator(this.#ports, settings, groups, observations, this.#planning);
    this.#current = { isProposingZone: false, coordinator, witnesses };
    this.#log.warnOfMajorityHosts(groups.layout);
  }

  stop(): void {
    this.#planning.stop();
    this.#requests.stop();
    this.#caller.stop();
  }

  collectMetrics(): void {
    const { groups } = this.#host.local;
    if (groups === undefined) return;
    const { layout, shadows } = groups;
    this.#log.collect(layout, this.#spares.waiting(layout).length, shadows.report?.copiedBytes ?? 0);
  }

  onChangeRequest(change: ClusterChange, dryRun: boolean, reply: (body: ReplyBody) => void): void {
    this.#requests.serve(change, dryRun, reply);
  }

  /**
   * A spare or a removed node has sent its join request to this node. Any member may become the coordinator, so all are
   * told.
   */
  onSpare(spare: Spare): void {
    const member = this.#member();
    if (member === undefined) return;
    const ids = member.layout.nodes.map(({ id }) => id);
    this.#tell(member, ids, { type: 'spare', spare });
  }

  onOutdatedSpare(spare: Spare): void {
    this.#outdatedSpares.note(spare);
  }

  onMessage(from: NodeId, message: ControlMessage): void {
    switch (message.type) {
      case 'spare':
        return this.#spares.note(message.spare);
      case 'disk-full':
        return this.#current?.coordinator.onDiskFull(from);
      case 'split-report':
        return this.#splitReports.onReport(from, message);
      case 'silence-request':
        return this.#current?.witnesses.onRequest(from, message.nodes);
      case 'silence-reply':
        return this.#current?.witnesses.onReply(from, message.silences);
    }
  }

  onHandshake(address: Address): void {
    const { groups } = this.#host.local;
    if (groups?.isNamed === true) this.#layoutPoll.onHandshake(groups.layout, address);
  }

  onLayout(former: Layout, layout: Layout, self: NodeId): void {
    this.#arrivals.onLayout(former, layout);
    this.#log.onLayout(former, layout, self);
  }

  onHeartbeatRound(): void {
    const { groups } = this.#host.local;
    if (groups?.isNamed === true) this.#layoutPoll.onHeartbeatRound(groups);
    const member = this.#member();
    if (member === undefined) return;
    const coordinators = member.layout.groups[METADATA_GROUP]?.members ?? [];
    if (this.#ports.logStorage.isFull || this.#ports.logStorage.space?.isLow === true)
      this.#tell(member, coordinators, { type: 'disk-full' });
    if (member.layout.goal?.partitions !== undefined) this.#tell(member, coordinators, splitReportOf(member));
    this.#arrivals.onHeartbeatRound(member);
    this.#idle.onHeartbeatRound(member);
    this.#recordZone(member);
    this.#current?.coordinator.onHeartbeatRound();
  }

  /** Undefined unless this node is in a layout that can change. */
  #member(): Member | undefined {
    const { groups } = this.#host.local;
    return groups?.isNamed === true && !needsRaise(groups.layout) ? groups : undefined;
  }

  #tell({ self }: Member, nodes: readonly NodeId[], message: ControlMessage): void {
    for (const node of nodes) {
      if (node === self) this.onMessage(self, message);
      else this.#host.send(node, message);
    }
  }

  /** Proposes this node's `--zone` until the layout has it. A node without the flag keeps its label. */
  #recordZone(member: Member): void {
    const { layout, self } = member;
    const { zone } = this.#options;
    const current = this.#current;
    if (zone === undefined || current === undefined || current.isProposingZone || layout.epoch >= EPOCH_MAX) return;
    if (layout.nodes.some((node) => node.id === self && node.zone === zone)) return;
    const nodes = layout.nodes.map((node) => (node.id === self ? { ...node, zone } : node));
    current.isProposingZone = true;
    proposeLayout(member, { ...layout, epoch: layout.epoch + 1, nodes }, () => (current.isProposingZone = false));
  }
}
