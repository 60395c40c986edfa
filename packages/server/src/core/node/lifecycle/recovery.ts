/**
 * Recovers a member that has lost durable state, because its data directory is stale, its disk was full or damaged,
 * or it replaces another node. The member restarts as a learner, and votes again in each group once it has caught up.
 * A removed node that is added again restarts too.
 *
 * A node that is added again gets a new id. It persists that layout, deletes its replicas, and only then persists the
 * new identity, so a crash repeats the steps.
 *
 * In a cluster that was never changed, `--replace` gives the lost node's replicas to a learner with a new id. A member
 * answers that learner's `recall` only with the new layout on disk, so by the time the new node votes, no member
 * listens to the old one. In other clusters, `--replace` moves the replicas.
 *
 * State: the groups in which the node is a learner, the number of WAL writes that it lost, and its last rebuild.
 * Invariants: a loss is persisted before the replicas reopen; a node that cannot recover safely stops.
 */
import type { GroupId, Layout, NodeId, PeerHandlers } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import type { HostedGroups } from '../member/hosted-groups.ts';
import { layoutRecord } from '../../cluster/membership/identity.ts';
import type { LostData } from '../../cluster/membership/lost-data.ts';
import {
  afterErasure,
  afterLoss,
  learningUnder,
  lostBefore,
  lostDataRecord,
  readLostData,
  recordsAfterLoss,
  whyNoLearner,
} from '../../cluster/membership/lost-data.ts';
import type { NodeLoop } from '../member/node-loop.ts';
import type { NodePorts } from '../node-options.ts';
import type { PeerCommits } from '../../cluster/peers/peer-commits.ts';
import type { ProtocolTable } from '../../replication/replication-protocol.ts';
import type { NodeRecord } from '../../storage/storage-ports.ts';
import type { LocalNode } from './local-node.ts';

const ignore = (): void => undefined;
const NO_HANDLERS: PeerHandlers = { onFrame: ignore, onLinked: ignore, onEnded: ignore };

/**
 * A node that fills its disk again and again must not keep the others copying. The pause doubles with each rebuild in a
 * series.
 */
const REBUILD_PAUSE_MS = { min: 5000, max: 300_000 };

export interface RecoveryHost {
  readonly local: LocalNode;
  readonly loop: Pick<NodeLoop, 'whenCommitted'>;
  readonly peerCommits: PeerCommits;
  /** Opens the replicas of the layout. */
  startMember(layout: Layout): void;
  /** Stops the node and reports the reason. */
  abort(reason: string): void;
}

export class Recovery {
  readonly #ports: NodePorts;
  readonly #protocols: ProtocolTable;
  readonly #host: RecoveryHost;
  #lost: LostData;
  #lastRebuild = { atMs: -Infinity, pauseMs: 0 };

  constructor(ports: NodePorts, protocols: ProtocolTable, host: RecoveryHost) {
    this.#ports = ports;
    this.#protocols = protocols;
    this.#host = host;
    this.#lost = readLostData(ports.nodeRecords);
    host.peerCommits.lost = this.#lost.commits;
  }

  /** The groups in which the node must not vote yet. */
  get learning(): readonly GroupId[] {
    return this.#lost.learning;
  }

  /** A replacement node starts as a learner in all its groups. Returns the record to persist with the layout. */
  onFirstLayout(layout: Layout, node: NodeId): NodeRecord {
    this.#lost = lostBefore(layout, node);
    return lostDataRecord(this.#lost);
  }

  /** Returns the records to persist with a newer layout. */
  onLayout(former: Layout, layout: Layout): readonly NodeRecord[] {
    const learning = learningUnder(layout, former, this.#lost.learning);
    if (learning === this.#lost.learning) return [];
    this.#lost = { ...this.#lost, learning };
    return [lostDataRecord(this.#lost)];
  }

  /**
   * Closes the replicas synchronously, so that they answer no further message of the same frame, and reopens them as
   * learners.
   */
  onStaleData(groups: HostedGroups, witness: NodeId, count: number): void {
    const { local, loop, peerCommits } = this.#host;
    const { layout } = groups;
    const stale = `the data directory is stale: ${nodeName(witness)} has seen more WAL writes from this node than it holds`;
    const obstacle = whyNoLearner(layout, local.identity.node, this.#protocols);
    if (obstacle !== undefined) {
      return this.#host.abort(
        `${stale}. Other nodes depend on the lost writes, and this node cannot catch up: ${obstacle}. Restore the latest data ` +
          'directory; with an empty --data-dir this would be a new node, which waits as a spare',
      );
    }
    this.#ports.logger.warn(
      `${stale}; this node resumes voting in each group once it has caught up with all other members`,
      {
        event: 'node.older-copy',
      },
    );
    groups.close();
    const { identity, lost } = afterLoss(local.identity, layout, count);
    local.beginRestart(identity);
    this.#lost = lost;
    // Drain the writes of the closed replicas, so that none lands after the new replicas have read the disk.
    loop.whenCommitted(() => {
      this.#ports.stateStorage.commit([], () => {
        local.persist(recordsAfterLoss(identity, lost), () => {
          peerCommits.lost = lost.commits;
          this.#host.startMember(layout);
        });
      });
    });
  }

  /**
   * Erases the replicas of a node whose disk is full or damaged, and reopens them as learners. See rebuild-guard.ts.
   */
  rebuild(groups: HostedGroups): void {
    const { local, loop, peerCommits } = this.#host;
    const { logStorage, rebuildStorage, logger, clock } = this.#ports;
    const { layout } = groups;
    if (rebuildStorage === undefined || whyNoLearner(layout, local.identity.node, this.#protocols) !== undefined)
      return;
    const nowMs = clock.monotonicMs();
    const { atMs, pauseMs } = this.#lastRebuild;
    if (nowMs < atMs + pauseMs) return;
    const { min, max } = REBUILD_PAUSE_MS;
    const startsNewSeries = nowMs - atMs > 2 * max;
    const nextPauseMs = startsNewSeries ? min : Math.min(2 * pauseMs, max);
    this.#lastRebuild = { atMs: nowMs, pauseMs: nextPauseMs };
    const setsAside = !logStorage.isFull;
    logger.warn(
      setsAside
        ? 'a file is damaged, and the peers have intact files: this node sets its replicas aside and fetches them from the other members'
        : 'the disk is full of outdated data, and the current data fits: this node erases its replicas and fetches them from the other members',
      { event: 'disk.rebuild' },
    );
    groups.close();
    const { identity, lost } = afterErasure(local.identity, layout, this.#lost.commits + logStorage.commitCount);
    local.beginRestart(identity);
    this.#lost = lost;
    rebuildStorage.abandonWrites();
    const restart = (): void => {
      peerCommits.lost = lost.commits;
      this.#host.startMember(layout);
    };
    loop.whenCommitted(() => rebuildStorage.erase(recordsAfterLoss(identity, lost), restart, setsAside));
  }

  /**
   * Lets a removed node start over if the layout lists its data directory under another id. Node ids are never reused,
   * so nothing of the former member may survive: its promises and its replicas belong to an id that the cluster has
   * retired.
   *
   * The steps are durable in this order: the layout with the new id, the deletion of all data, the new identity. After
   * a crash in between, the stored layout still differs from the identity, and the node repeats the steps.
   */
  rejoinIfAdded(groups: HostedGroups): void {
    const { local, peerCommits } = this.#host;
    const { identity } = local;
    const { layout } = groups;
    const added = layout.nodes.find(({ instance }) => instance === identity.instance);
    if (added === undefined || added.id === identity.node) return;
    groups.close();
    local.beginRestart(identity);
    // A link that is still open was made under the former id.
    this.#ports.transport.setPeers(identity.node, layout.clusterId, [], NO_HANDLERS);
    local.persist([layoutRecord(layout)], () => {
      groups.wipe(() => {
        if (local.state.type === 'stopping') return;
        local.beginRestart({ ...identity, node: added.id, incarnation: identity.incarnation + 1 });
        peerCommits.lost = 0;
        local.persistIdentity([this.onFirstLayout(layout, added.id)], () => this.#host.startMember(layout));
      });
    });
  }

  onCaughtUp(groups: HostedGroups, done: readonly GroupId[]): void {
    if (!this.#isCurrent(groups)) return;
    this.#lost = { ...this.#lost, learning: this.#lost.learning.filter((id) => !done.includes(id)) };
    if (this.#lost.learning.length === 0) {
      this.#ports.logger.info('recovery complete; voting resumed in all groups, so another node may be repaired now');
    }
    this.#host.local.persist([lostDataRecord(this.#lost)], () => undefined);
  }

  /** Stops the node: its decided log diverges from the leader's, so serving would violate linearizability. */
  onLogDivergence(groups: HostedGroups, group: GroupId, leader: NodeId): void {
    if (!this.#isCurrent(groups)) return;
    this.#host.abort(
      `this node's log of group ${group} diverges from that of the leader, ${nodeName(leader)}, and both were acknowledged: a node ` +
        'was started with a stale data directory, and writes followed. The other nodes continue without this one. Run "kvorum server ' +
        'repair --force DATA_DIR" to adopt their data; writes that only this node holds will be lost',
    );
  }

  /** Replicas report asynchronously. A later loss or a stop makes their reports obsolete. */
  #isCurrent(groups: HostedGroups): boolean {
    return this.#host.local.groups === groups;
  }
}
