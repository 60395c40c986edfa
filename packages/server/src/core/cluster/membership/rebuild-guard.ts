/**
 * Decides when a member with a full disk or a damaged file discards its replicas and fetches them again. A full member
 * cannot take the deletes that would free its space, and has no space for a snapshot beside its outdated state.
 *
 * 1. A node whose writes have waited for space for some seconds asks the other members for the size of their groups.
 * 2. A node answers only for groups in which it votes and sees a leader, and only while it has disk space and no
 *    damage.
 * 3. A node rebuilds once a majority of each of its groups has answered, all members are up, no replica is moving, and
 *    the data fits.
 * 4. A damaged node asks likewise, unless rebuild-obstacle.ts objects. Its peers answer only after a fresh, clean
 *    scrub. It keeps its old files until it votes again, so the data must fit beside them.
 *
 * State: the current shortage with its answers, and the peers that wait for a scrub or an estimate.
 * Invariant: a majority of every group keeps its data. A node stops answering before it asks, so of the nodes that
 * rebuild together, the last one to ask has no answer from the others.
 */
import type { Clock, GroupId, Logger, NodeId } from '@kvorum/common';
import { nodeNames, needsRaise } from '@kvorum/common/internal';
import type { PeerMessageOf } from '../../messages/peer-protocol.ts';
import type { Flusher } from '../../hosting/flusher.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import { describeBytes } from '../../storage/describe-bytes.ts';
import type { RebuildStorage } from '../../storage/rebuild-storage.ts';
import type { Scrub } from '../../storage/scrub.ts';
import type { ReplicatedLogStorage } from '../../storage/storage-ports.ts';
import type { DamagedMember } from './rebuild-obstacle.ts';
import { rebuildObstacle } from './rebuild-obstacle.ts';

type SizeRequest = PeerMessageOf<'size-request' | 'scrub-request'>;
type ScrubRefusal = PeerMessageOf<'scrub-refusal'>;
type SizeReply = PeerMessageOf<'size-reply'>;

interface RebuildPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logStorage: Pick<ReplicatedLogStorage, 'isFull' | 'space'>;
  readonly rebuildStorage?: Pick<RebuildStorage, 'capacityBytes' | 'estimateSizes' | 'discardSetAside'>;
  readonly scrub?: Scrub | undefined;
}

export interface RebuildHost extends DamagedMember {
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  readonly flusher: Pick<Flusher, 'flushAll' | 'trimLogs'>;
  /** Whether the peer has disk space and is caught up, as of the last heartbeat round. */
  isAvailable(peer: NodeId): boolean;
  isLearner(): boolean;
  send(to: NodeId, message: SizeRequest | SizeReply | ScrubRefusal): void;
  rebuild(): void;
}

/** A time in which this node lacks disk space or intact files. */
interface Shortage {
  readonly request: SizeRequest['type'];
  /** The peers whose scrub was not clean. */
  readonly refusers: Set<NodeId>;
  readonly number: number;
  readonly replies: Map<NodeId, SizeReply>;
  askAtMs: number;
  /** Whether the answers have shown that the data does not fit. */
  lacksSpace: boolean;
}

/** The scrub that a damaged peer has asked for. */
interface PeerScrub {
  /** The peer's latest request. */
  request: SizeRequest;
  readonly begunAtMs: number;
  endedAtMs: number | undefined;
}

/** The time before the first request, in which a compaction may still free space, and between the later ones. */
const ASK_INTERVAL_MS = 3000;
/** How long a scrub counts as fresh. */
const FRESH_SCRUB_MS = 24 * 3_600_000;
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
  readonly #scrubs = new Map<NodeId, PeerScrub>();
  #obstacle: string | undefined;
  #mayHaveSetAside = true;
  #stopped = false;

  /** Shortages are numbered from `firstShortage` on: a number that no earlier run of this node has used. */
  constructor(ports: RebuildPorts, host: RebuildHost, firstShortage: number) {
    this.#ports = ports;
    this.#host = host;
    this.#lastShortage = firstShortage;
  }

  /** Why this node does not rebuild although it is damaged, with the remedy. */
  get obstacle(): string | undefined {
    return this.#isDamaged() ? this.#obstacle : undefined;
  }

  stop(): void {
    this.#stopped = true;
  }

  onHeartbeatRound(): void {
    const { clock, rebuildStorage } = this.#ports;
    if (rebuildStorage === undefined) return;
    if (this.#mayHaveSetAside && !this.#host.isLearner()) {
      this.#mayHaveSetAside = false;
      rebuildStorage.discardSetAside();
    }
    const request = this.#chooseRequest();
    if (request !== this.#shortage?.request) this.#shortage = undefined;
    if (request === undefined) return;
    if (this.#shortage === undefined) {
      this.#setObstacle(request === 'size-request' ? 'its disk is full; free some space' : undefined);
      this.#lastShortage += 1;
    }
    const nowMs = clock.monotonicMs();
    const shortage = (this.#shortage ??= {
      number: this.#lastShortage,
      request,
      refusers: new Set(),
      replies: new Map(),
      askAtMs: nowMs + ASK_INTERVAL_MS,
      lacksSpace: false,
    });
    if (nowMs < shortage.askAtMs) return;
    shortage.askAtMs = nowMs + ASK_INTERVAL_MS;
    if (request === 'scrub-request') this.#explainWait(shortage);
    shortage.replies.clear();
    const peers = new Set([...this.#host.replicas.values()].flatMap(({ members }) => members));
    peers.delete(this.#host.self);
    for (const peer of peers) this.#host.send(peer, { type: request, shortage: shortage.number });
  }

  /** Rule 4. The peer repeats its request, and one scrub serves all repetitions. */
  onScrubRequest(from: NodeId, request: SizeRequest): void {
    const { clock, scrub } = this.#ports;
    const { shortage } = request;
    if (scrub === undefined || this.#stopped) return;
    const refuse = (): void => this.#host.send(from, { type: 'scrub-refusal', shortage });
    if (scrub.isDamaged) return refuse();
    const known = this.#scrubs.get(from);
    if (known !== undefined && isFresh(known, shortage, clock.monotonicMs())) {
      known.request = request;
      if (known.endedAtMs === undefined) return;
      return scrub.status.failure === undefined ? this.onRequest(from, request) : refuse();
    }
    const begun: PeerScrub = { request, begunAtMs: clock.monotonicMs(), endedAtMs: undefined };
    this.#scrubs.set(from, begun);
    scrub.request(() => {
      if (this.#stopped) return;
      begun.endedAtMs = clock.monotonicMs();
      this.onScrubRequest(from, begun.request);
    });
  }

  onScrubRefusal(from: NodeId, refusal: ScrubRefusal): void {
    const shortage = this.#shortage;
    if (shortage?.number !== refusal.shortage) return;
    shortage.replies.delete(from);
    shortage.refusers.add(from);
    this.#explainWait(shortage);
  }

  onRequest(from: NodeId, request: SizeRequest): void {
    const isEstimating = this.#requests.size > 0;
    this.#requests.set(from, request);
    if (isEstimating) return;
    const { flusher } = this.#host;
    // The estimate covers only flushed state, and holds only for a snapshot: a complete log also has the deleted
    // values.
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
    if (shortage?.number !== reply.shortage || rebuildStorage === undefined) return;
    if (shortage.request !== this.#chooseRequest()) return;
    shortage.replies.set(from, reply);
    shortage.refusers.delete(from);
    const sizes = [...this.#host.replicas.values()].map((replica) => this.#confirmedSize(replica, shortage));
    if (sizes.length === 0 || !sizes.every((size) => size !== undefined)) return;
    const neededBytes = (this.#host.isLearner() ? LEARNER_MARGIN : MARGIN) * sum(sizes);
    if (!logStorage.isFull) return this.#rebuildBesideOldFiles(shortage, neededBytes);
    const { capacityBytes } = rebuildStorage;
    if (neededBytes <= capacityBytes) return this.#host.rebuild();
    if (shortage.lacksSpace) return;
    shortage.lacksSpace = true;
    logger.warn(
      `the replicas of this node need about ${describeBytes(neededBytes)}, and its disk has space for ${describeBytes(capacityBytes)}; ` +
        'delete keys or free disk space, and the node catches up automatically',
      { event: 'disk.too-small' },
    );
  }

  #isDamaged(): boolean {
    return this.#ports.scrub?.isDamaged === true;
  }

  /** Returns what this node has to ask its peers, if anything. Notes an obstacle that keeps it from asking. */
  #chooseRequest(): Shortage['request'] | undefined {
    const { clock, logStorage, scrub } = this.#ports;
    if (logStorage.isFull) return needsRaise(this.#host.layout()) ? undefined : 'size-request';
    if (scrub?.isDamaged !== true) return undefined;
    const obstacle = rebuildObstacle(this.#host, scrub.status, clock.wallMs());
    if (obstacle === undefined) return 'scrub-request';
    this.#setObstacle(obstacle);
    return undefined;
  }

  /** Names the peers that keep a group from having a majority that could answer. */
  #explainWait({ refusers, lacksSpace }: Shortage): void {
    const host = this.#host;
    for (const { members } of host.replicas.values()) {
      const others = members.filter((node) => node !== host.self).sort((a, b) => a - b);
      const unfit = others.filter((node) => refusers.has(node) || !host.isAvailable(node));
      if (2 * (others.length - unfit.length) > members.length) continue;
      const damaged = unfit.filter((node) => refusers.has(node));
      if (damaged.length > 0)
        return this.#setObstacle(
          `the scrub of ${nodeNames(damaged)} is not clean either; take a backup, then run "kvorum server repair" on one stopped node at a time`,
        );
      return this.#setObstacle(`it waits for ${nodeNames(unfit)} to be caught up, with a sound disk and free space`);
    }
    if (!lacksSpace) this.#setObstacle(undefined);
  }

  #rebuildBesideOldFiles(shortage: Shortage, neededBytes: number): void {
    const { space } = this.#ports.logStorage;
    if (space === undefined || neededBytes <= space.freeBytes - space.reserveBytes) return this.#host.rebuild();
    shortage.lacksSpace = true;
    this.#setObstacle('its disk has no space for a second copy of its data; free some, and it goes on');
  }

  #setObstacle(obstacle: string | undefined): void {
    if (obstacle !== undefined && obstacle !== this.#obstacle && this.#isDamaged())
      this.#ports.logger.warn(`this damaged node does not rebuild, because ${obstacle}`, { event: 'scrub.blocked' });
    this.#obstacle = obstacle;
  }

  /** Rule 2. */
  #answer(to: NodeId, shortage: number, sizes: ReadonlyMap<GroupId, number>): void {
    const { isFull, space } = this.#ports.logStorage;
    if (this.#stopped || this.#shortage !== undefined || this.#isDamaged() || isFull || space?.isLow === true) return;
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

/**
 * A restart or a missed heartbeat makes a peer ask under a new number. A scrub serves that too, for as long as it took,
 * so that such an interruption does not cost hours.
 */
function isFresh({ request, begunAtMs, endedAtMs }: PeerScrub, shortage: number, nowMs: number): boolean {
  if (endedAtMs === undefined) return true;
  return nowMs - endedAtMs < (request.shortage === shortage ? FRESH_SCRUB_MS : endedAtMs - begunAtMs);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
