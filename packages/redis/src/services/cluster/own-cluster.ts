/**
 * The cluster as the gateway uses it for its own data, with the node's rights.
 *
 * State: the node's client, which connects on first use, and the members' latest statuses.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Client } from '@kvorum/client';
import { askThrough, Partition, StatusCollector } from '@kvorum/client/internal';
import type { Address, GroupId, Layout, NodeId, NodeLayout, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { HistoryLimits, KeyScope, NodeStatus, QuotaStatus, Unchecked } from '@kvorum/common/internal';
import { dataGroups, filledShareOf, QUOTA_WARNING_SHARE, splitsOf } from '@kvorum/common/internal';
import type { LayoutSummary } from '../../data/draft-host.ts';
import { UNANNOUNCED_STEPS_MAX } from '../../limits.ts';

/** The Redis port of a member. */
export interface KnownPort {
  readonly node: NodeId;
  readonly address: Address;
  /** Whether the node answers heartbeats right now, and can serve. */
  readonly isUp: boolean;
  readonly silentForMs: number;
  /** What the node last passed to `setSubscribers`. */
  readonly subscribers: readonly number[];
}

/** What the members tell each other about their Redis ports. */
export interface PortDirectory {
  readonly ownAddress: Address;
  /** The port that Sentinel clients are sent to. */
  readonly primary: KnownPort | undefined;
  /** The serving ports besides the primary, and whether this node's is one of them. */
  readonly replicas: readonly KnownPort[];
  readonly isReplica: boolean;
  readonly others: readonly KnownPort[];
  readonly isMember: boolean;
  /** Tells the members the number of subscribers for each of `sentinelSubscriptions`. */
  setSubscribers(counts: readonly number[]): void;
}

/** @internal */
export interface GatewayNode {
  /** Returns the node's layout; undefined until the node has joined a cluster. */
  layout(): Layout | undefined;
  /** A revision after which no key of the scope has changed; undefined without a replica that is caught up. */
  revisionOf?(group: GroupId, scope: KeyScope): Version | undefined;
  /** Whether the node's replica holds writes that `revisionOf` does not show yet. They may be acknowledged. */
  hasUnappliedWrites?(group: GroupId): boolean;
  historyLimitsOf?(group: GroupId): HistoryLimits | undefined;
  /** The members before this node in the layout, without the suspected ones. All members come before a spare. */
  earlierMembers?(): readonly NodeLayout[];
  quotas?(): readonly QuotaStatus[];
  directory?(): PortDirectory | undefined;
  /** Whether the node is a member that has not reached its cluster since its start. */
  isRejoining?(): boolean;
  /** Warns the cluster of pauses. Called about every second while the gateway receives or runs a large request. */
  announceLargeRequest?(): void;
  /** Creates a client with the node's own credential. */
  connect(): Client;
}

/** The timeout is short even for a silent member, because `close` waits for the requests. */
const STATUS_TIMEOUTS = { attemptMs: 1000, attemptMsMax: 1000 };

export class OwnCluster {
  readonly #node: GatewayNode;
  readonly #statuses = new StatusCollector(STATUS_TIMEOUTS);
  #client: Client | undefined;
  #isClosed = false;

  constructor(node: GatewayNode) {
    this.#node = node;
  }

  get client(): Client {
    if (this.#isClosed) throw new KvorumError('closed', 'the node is shutting down');
    return (this.#client ??= this.#node.connect());
  }

  get layout(): Layout | undefined {
    return this.#node.layout();
  }

  get directory(): PortDirectory | undefined {
    return this.#node.directory?.();
  }

  get shape(): LayoutSummary | undefined {
    const layout = this.#node.layout();
    return layout && shapeOf(layout);
  }

  /** The groups of the partitions. */
  get groups(): readonly GroupId[] {
    const layout = this.#node.layout();
    return layout === undefined ? [] : dataGroups(layout);
  }

  get splits(): number {
    return splitsOf(this.#node.layout() ?? {});
  }

  /** The keys that the group has now. A scan of the partition covers them in any later layout too. */
  partitionOf(group: GroupId): Partition {
    return Partition.of(this.#node.layout() ?? {}, group);
  }

  get earlierMembers(): readonly NodeLayout[] {
    return this.#node.earlierMembers?.() ?? [];
  }

  /** Asks the member, unless its last status is younger than `ageMsMax`. A silent member's status has no fields. */
  async statusOf(member: NodeLayout, ageMsMax: number): Promise<Unchecked<NodeStatus>> {
    const { layout } = this;
    if (layout === undefined) return {};
    const { status } = await this.#statuses.poll(askThrough(this.client), layout, member, { ageMsMax });
    return status?.raw ?? {};
  }

  localRevisionOf(group: GroupId, scope: KeyScope): Version | undefined {
    return this.#node.revisionOf?.(group, scope);
  }

  hasUnappliedWrites(group: GroupId): boolean {
    return this.#node.hasUnappliedWrites?.(group) === true;
  }

  /** Undefined without a replica that is caught up. */
  localHistoryLimitsOf(group: GroupId): HistoryLimits | undefined {
    return this.localRevisionOf(group, 'all') === undefined ? undefined : this.#node.historyLimitsOf?.(group);
  }

  announceLargeRequest(): void {
    this.#node.announceLargeRequest?.();
  }

  /**
   * Announces a commit of many steps, and lets the announcement leave before the commit's encoding pauses this node.
   */
  async announceCommit(steps: number): Promise<void> {
    if (steps <= UNANNOUNCED_STEPS_MAX) return;
    this.announceLargeRequest();
    await nextTurn();
  }

  get isRejoining(): boolean {
    return this.#node.isRejoining?.() === true;
  }

  /** Whether a quota is nearly full. */
  get hasFullQuota(): boolean {
    return this.#node.quotas?.().some((quota) => filledShareOf(quota) >= QUOTA_WARNING_SHARE) === true;
  }

  async ready(): Promise<LayoutSummary> {
    return this.shape ?? shapeOf(await this.client.ready());
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    await this.#client?.close({ timeoutMs });
  }
}

/** Every transaction asks for the shape, and its quorum takes a pass over all partitions. */
const shapes = new WeakMap<Layout, LayoutSummary>();

function shapeOf(layout: Layout): LayoutSummary {
  const known = shapes.get(layout);
  if (known !== undefined) return known;
  // A move takes effect before the layout shows its end.
  const sizes = layout.groups
    .slice(1)
    .map(({ members, move }) => Math.min(members.length, move?.members.length ?? Infinity));
  const shape = {
    routing: layout.routing,
    partitions: layout.groups.length - 1,
    hasQuotas: layout.quotas !== undefined,
    quorum: Math.floor(Math.min(...sizes) / 2) + 1,
  };
  shapes.set(layout, shape);
  return shape;
}

/**
 * Swallows a `KvorumError`, for work that the gateway can do without, or does again later. Any other error is a bug.
 */
export function ignoreOutage(cause: unknown): undefined {
  if (!(cause instanceof KvorumError)) throw cause;
  return undefined;
}
