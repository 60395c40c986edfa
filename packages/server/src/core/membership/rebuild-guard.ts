/**
 * Decides when a member with a full disk erases its replicas and fetches them again. Such a member cannot take the deletes that would
 * free its space, and has no space for a snapshot beside its outdated state.
 *
 * 1. A node whose writes have waited for space for some seconds asks the other members for the size of their groups.
 * 2. A node answers only for groups in which it votes and sees a leader, and only while it has disk space itself.
 * 3. A node rebuilds once a majority of each of its groups has answered, all members are up, no replica is moving, and the data fits.
 *
 * State: the current shortage with its answers, and the peers that wait for an estimate. Invariant: a majority of every group keeps its
 * data. A node stops answering before it asks, so of the nodes that rebuild together, the last one to ask has no answer from the others.
 */
import type { Clock, GroupId, Layout, Logger, NodeId } from '@kvorum/common';
import { supports } from '@kvorum/common/internal';
import type { PeerMessageOf } from '../peer-protocol.ts';
import type { Flusher } from '../replication/flush/flusher.ts';
import type { GroupReplica } from '../replication/group-replica.ts';
import { describeBytes } from '../storage/describe-bytes.ts';
import type { RebuildStorage } from '../storage/rebuild-storage.ts';
import type { ReplicatedLogStorage } from '../storage/storage-ports.ts';

type SizeRequest = PeerMessageOf<'size-request'>;
type SizeReply = PeerMessageOf<'size-reply'>;

interface RebuildPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logStorage: Pick<ReplicatedLogStorage, 'isFull' | 'space'>;
  readonly rebuildStorage?: Pick<RebuildStorage, 'capacityBytes' | 'estimateSizes'>;
}

export interface RebuildHost {
  readonly self: NodeId;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  readonly flusher: Pick<Flusher, 'flushAll' | 'trimLogs'>;
  layout(): Layout;
  isAlive(peer: NodeId): boolean;
  /** Whether the peer has disk space and is caught up, as of the last heartbeat round. */
  isAvailable(peer: NodeId): boolean;
  isLearner(): boolean;
  send(to: NodeId, message: SizeRequest | SizeReply): void;
  rebuild(): void;
}

interface Shortage {
  readonly number: number;
  readonly replies: Map<NodeId, SizeReply>;
  askAtMs: number;
  hasWarned: boolean;
}

/** The time before the first request, in which a compaction may still free space, and between the later ones. */
const ASK_INTERVAL_MS = 3000;
/** The sizes are estimates. */
const MARGIN = 1.1;
/** A learner may have filled its disk with a rebuild already, and must not repeat that on the same estimate. */
const LEARNER_MARGIN = 1.5;

export class RebuildGuard {
  readonly #ports: RebuildPorts;
  readonly #host: RebuildHost;
  readonly #requests = new Map<NodeId, SizeRequest>();
  #shortage: Shortage | undefined;
  #lastShortage: number;
  #stopped = false;

  /** Shortages are numbered from `firstShortage` on: a number that no earlier run of this node has used. */
  constructor(ports: RebuildPorts, host: RebuildHost, firstShortage: number) {
    this.#ports = ports;
    this.#host = host;
    this.#lastShortage = firstShortage;
  }

  stop(): void {
    this.#stopped = true;
  }

  onHeartbeatRound(): void {
    const { clock, logStorage, rebuildStorage } = this.#ports;
    if (!logStorage.isFull || rebuildStorage === undefined || !supports(this.#host.layout(), 'diskReports')) {
      this.#shortage = undefined;
      return;
    }
    const nowMs = clock.monotonicMs();
    const shortage = (this.#shortage ??= {
      number: (this.#lastShortage += 1),
      replies: new Map(),
      askAtMs: nowMs + ASK_INTERVAL_MS,
      hasWarned: false,
    });
    if (nowMs < shortage.askAtMs) return;
    shortage.askAtMs = nowMs + ASK_INTERVAL_MS;
    shortage.replies.clear();
    const peers = new Set([...this.#host.replicas.values()].flatMap(({ members }) => members));
    peers.delete(this.#host.self);
    for (const peer of peers) this.#host.send(peer, { type: 'size-request', shortage: shortage.number });
  }

  onRequest(from: NodeId, request: SizeRequest): void {
    const isEstimating = this.#requests.size > 0;
    this.#requests.set(from, request);
    if (isEstimating) return;
    const { flusher } = this.#host;
    // The estimate covers only flushed state, and holds only for a snapshot: a complete log also has the deleted values.
    flusher.flushAll(() => {
      // A member that has nothing must get a snapshot, not the whole log.
      flusher.trimLogs(() => 1);
      this.#ports.rebuildStorage?.estimateSizes((sizes) => {
        for (const [peer, { shortage }] of this.#requests) this.#answer(peer, shortage, sizes);
        this.#requests.clear();
      });
    });
  }

  onReply(from: NodeId, reply: SizeReply): void {
    const shortage = this.#shortage;
    const { logger, logStorage, rebuildStorage } = this.#ports;
    if (shortage?.number !== reply.shortage || rebuildStorage === undefined || !logStorage.isFull) return;
    shortage.replies.set(from, reply);
    const sizes = [...this.#host.replicas.values()].map((replica) => this.#confirmedSize(replica, shortage));
    if (sizes.length === 0 || !sizes.every((size) => size !== undefined)) return;
    const neededBytes = (this.#host.isLearner() ? LEARNER_MARGIN : MARGIN) * sum(sizes);
    const { capacityBytes } = rebuildStorage;
    if (neededBytes <= capacityBytes) return this.#host.rebuild();
    if (shortage.hasWarned) return;
    shortage.hasWarned = true;
    logger.warn(
      `the replicas of this node need about ${describeBytes(neededBytes)}, and its disk has space for ${describeBytes(capacityBytes)}; ` +
        'delete keys or free disk space, and the node catches up automatically',
      { event: 'disk.too-small' },
    );
  }

  /** Rule 2. */
  #answer(to: NodeId, shortage: number, sizes: ReadonlyMap<GroupId, number>): void {
    const { isFull, space } = this.#ports.logStorage;
    if (this.#stopped || this.#shortage !== undefined || isFull || space?.isLow === true) return;
    const groups = [...this.#host.replicas.values()]
      .filter(({ healthy, isVoter }) => healthy && isVoter)
      .map(({ group }) => ({ group, bytes: Math.ceil(sizes.get(group) ?? 0) }));
    this.#host.send(to, { type: 'size-reply', shortage, epoch: this.#host.layout().epoch, groups });
  }

  /** Rule 3: the mean of the members' estimates; undefined while the group cannot do without this replica. */
  #confirmedSize({ group, members }: GroupReplica, { replies }: Shortage): number | undefined {
    const host = this.#host;
    const { epoch, groups } = host.layout();
    const others = members.filter((node) => node !== host.self);
    if (groups[group]?.move !== undefined || !others.every((node) => host.isAlive(node))) return undefined;
    const estimates = others.flatMap((node) => {
      const reply = replies.get(node);
      if (reply?.epoch !== epoch || !host.isAvailable(node)) return [];
      return reply.groups.find((entry) => entry.group === group)?.bytes ?? [];
    });
    return 2 * estimates.length > members.length ? sum(estimates) / estimates.length : undefined;
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
