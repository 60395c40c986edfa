/**
 * The node's main loop. At the end of a turn of the event loop it steps every group that has input, and batches their
 * effects into one storage commit, one frame per peer and one reply frame per client connection.
 *
 * State: the batch being written, the next batch, and the outgoing messages by peer. Invariant: a message that depends
 * on a write is sent after the commit that holds the write, and so after every earlier one. Heartbeats have priority:
 * they wait neither for the end of the turn nor behind queued frames, and a long turn leaves its remaining groups to
 * the next one. A frame that holds only decisions waits for other messages: at most until the heartbeat round ends, or
 * for the commit in flight if the peer awaits them (decision-requests.ts). A single leader also batches its entries
 * for one follower (batched-follower.ts).
 */
import type { Clock, Counter, GroupId, Histogram, NodeId, PeerTransport } from '@kvorum/common';
import { Arena, FRAME_BYTES_MAX, Writer } from '@kvorum/common';
import type { PeerMessage } from '../../messages/peer-protocol.ts';
import { beginReplicaMessage, writePeerMessage } from '../../messages/peer-codec.ts';
import type { PeerCommits } from '../../cluster/peers/peer-commits.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { Outgoing, ReplicaEffects } from '../../replication/replication-protocol.ts';
import type { LogWrite, ReplicatedLogStorage } from '../../storage/storage-ports.ts';
import { DecisionRequests } from './decision-requests.ts';
import { BatchedFollower } from './batched-follower.ts';
import { WakeUps } from './wake-ups.ts';

/** The writes of one commit, in request order, and the messages and callbacks that wait for it. */
class CommitBatch {
  readonly writes: LogWrite[] = [];
  /** The last receipt of each replica covers the earlier ones. */
  readonly receipts = new Map<GroupReplica, unknown>();
  readonly messages: { readonly replica: GroupReplica; readonly outgoing: Outgoing }[] = [];
  readonly callbacks: (() => void)[] = [];
  /** When the batch got its first write; once it is being committed, when the commit started. */
  sinceMs = 0;
  /** The size of its log entries. */
  bytes = 0;
  /** Whether it is committed even without writes, to time the disk. */
  isProbe = false;

  get isEmpty(): boolean {
    return this.writes.length === 0 && !this.isProbe;
  }

  add(replica: GroupReplica, { persist }: ReplicaEffects, nowMs: number): void {
    if (persist === undefined) return;
    if (this.isEmpty) this.sinceMs = nowMs;
    this.writes.push(persist.write);
    for (const entry of persist.write.append?.entries ?? []) this.bytes += entry.payload.length;
    this.receipts.set(replica, persist.receipt);
  }
}

/** The next frame to a peer. */
interface Frame {
  readonly writer: Writer;
  /** The frame is sent at the end of this heartbeat round, batch of entries, commit or turn. */
  waitsFor: 'round' | 'batch' | 'commit' | 'turn';
}

export interface LoopPorts {
  readonly clock: Clock;
  readonly transport: PeerTransport;
  readonly storage: ReplicatedLogStorage;
  readonly replica: (group: GroupId) => GroupReplica | undefined;
  readonly peerCommits: PeerCommits;
  /** Whether the layout asks for a single leader. */
  readonly hasSingleLeader: () => boolean;
  /** Called at the end of a turn, to send the replies that it produced. */
  readonly endTurn: () => void;
  /** The most heartbeat rounds that a commit may take before the node is unfit to lead. */
  readonly stalledCommitRoundsMax: number;
  /** No further group is stepped in a turn that has taken this long. */
  readonly turnSliceMs: number;
  readonly measures: {
    readonly turnsCut: Counter;
    readonly turnDuration: Histogram;
    /** How long a batch waits for the previous commit to finish. */
    readonly queueing: Histogram;
    readonly syncing: Histogram;
  };
}

export class NodeLoop {
  /** Is told how long each commit took, and how many heartbeat rounds ended meanwhile. @internal */
  onSynced: ((ms: number, rounds: number) => void) | undefined;
  readonly #ports: LoopPorts;
  readonly #wakeUps: WakeUps;
  readonly #decisionRequests = new DecisionRequests();
  readonly #batchedFollower: BatchedFollower;
  #awake = new Set<GroupId>();
  #outbox = new Map<NodeId, Frame>();
  /** The followers that apply their deferred entries once this turn has sent their acknowledgements. */
  readonly #dueToApply: GroupReplica[] = [];
  /** The memory of outgoing frames. */
  readonly #arena = new Arena();
  #scheduled = false;
  #running = false;
  #stopped = false;
  #committing: CommitBatch | undefined;
  #next = new CommitBatch();
  /** The number of heartbeat rounds that the commit in flight has taken. */
  #commitRounds = 0;

  constructor(ports: LoopPorts) {
    this.#ports = ports;
    this.#wakeUps = new WakeUps(ports.clock, (group) => this.wake(group));
    this.#batchedFollower = new BatchedFollower(ports.clock, () => this.#hurryAll('batch'));
  }

  /** Schedules a step of the group for the end of this turn of the event loop. */
  wake(group: GroupId): void {
    this.#awake.add(group);
    this.schedule();
  }

  /** Whether a reader or a watch at the peer awaits this node's decisions. @internal */
  isAwaitedBy(peer: NodeId): boolean {
    return this.#decisionRequests.isAwaitedBy(peer, this.#ports.clock.monotonicMs());
  }

  /** A peer awaits this node's decisions. @internal */
  onDecisionRequest(from: NodeId): void {
    this.#decisionRequests.onRequest(from, this.#ports.clock.monotonicMs());
    const frame = this.#outbox.get(from);
    if (frame !== undefined && frame.waitsFor !== 'commit') this.#hurry(frame);
  }

  /** Makes an empty commit, unless the WAL has work or the disk is full. @internal */
  probeDisk(): void {
    if (this.#committing !== undefined || !this.#next.isEmpty || this.#ports.storage.isFull) return;
    this.#next.isProbe = true;
    this.#next.sinceMs = this.#ports.clock.monotonicMs();
    this.schedule();
  }

  schedule(): void {
    // A run in progress also handles what is added during it.
    if (this.#scheduled || this.#running || this.#stopped) return;
    this.#scheduled = true;
    this.#ports.clock.defer(this.#runScheduled);
  }

  readonly #runScheduled = (): void => {
    this.#scheduled = false;
    this.#run();
  };

  /**
   * A heartbeat round ended. Returns whether others should lead: the disk is full, or has not finished a commit for
   * long.
   */
  onHeartbeatRound(): boolean {
    this.#commitRounds = this.#committing === undefined ? 0 : this.#commitRounds + 1;
    for (const frame of this.#outbox.values()) this.#hurry(frame);
    // While only a flush waits for space, the WAL still takes the deletes that free some. disk-guard.ts decides who
    // leads then.
    if (this.#ports.storage.space !== undefined && this.#commitRounds <= 1) return false;
    return this.#ports.storage.isFull || this.#commitRounds > this.#ports.stalledCommitRoundsMax;
  }

  /**
   * How long the commit in flight has taken, if that makes the node unfit to lead. Undefined while it waits for disk
   * space.
   * @internal
   */
  get hungCommitMs(): number | undefined {
    const { storage, clock, stalledCommitRoundsMax } = this.#ports;
    if (this.#committing === undefined || storage.isFull || this.#commitRounds <= stalledCommitRoundsMax)
      return undefined;
    return clock.monotonicMs() - this.#committing.sinceMs;
  }

  /** The size of the log entries that wait for the WAL. @internal */
  get uncommittedBytes(): number {
    return this.#next.bytes + (this.#committing?.bytes ?? 0);
  }

  stop(): void {
    this.#stopped = true;
    this.#wakeUps.stop();
    this.#batchedFollower.stop();
  }

  send(to: NodeId, message: PeerMessage): void {
    const { transport } = this.#ports;
    if (transport.sendUrgent === undefined || !isHeartbeat(message)) {
      const frame = this.#frameTo(to);
      writePeerMessage(frame.writer, message);
      this.#hurry(frame);
    } else if (!this.#stopped) {
      const writer = new Writer();
      writePeerMessage(writer, message);
      transport.sendUrgent(to, this.#finishFrame(to, writer));
    }
  }

  #frameTo(to: NodeId): Frame {
    let frame = this.#outbox.get(to);
    // Every message is far smaller than the frame limit, so any message fits a frame that is at most half full.
    if (frame !== undefined && frame.writer.length > FRAME_BYTES_MAX / 2) {
      this.#sendFrame(to, frame.writer);
      frame = undefined;
    }
    if (frame === undefined) {
      frame = { writer: new Writer(), waitsFor: 'round' };
      this.#outbox.set(to, frame);
    }
    return frame;
  }

  /** Has the frame sent at the end of this turn. */
  #hurry(frame: Frame): void {
    frame.waitsFor = 'turn';
    this.schedule();
  }

  #hurryAll(waitsFor: Frame['waitsFor']): void {
    for (const frame of this.#outbox.values()) if (frame.waitsFor === waitsFor) this.#hurry(frame);
  }

  /** Calls back once all writes that the replicas have requested so far are durable. */
  whenCommitted(done: () => void): void {
    const last = this.#next.isEmpty ? this.#committing : this.#next;
    if (last === undefined) done();
    else last.callbacks.push(done);
  }

  #run(): void {
    if (this.#stopped) return;
    this.#running = true;
    const startedMs = this.#ports.clock.monotonicMs();
    if (this.#awake.size > 0) this.#turnAwake(startedMs);
    this.#releaseIfNothingToWrite();
    // Start the disk write first, because it takes longest. Serve clients before peers, whose frames often only
    // announce decisions.
    this.#startCommit();
    this.#ports.endTurn();
    this.#flushOutbox();
    while (this.#dueToApply.length > 0) this.#dueToApply.pop()?.core.applyNow();
    this.#ports.measures.turnDuration.observe(this.#secondsSince(startedMs));
    this.#running = false;
    if (this.#awake.size > 0) this.schedule();
  }

  #turnAwake(nowMs: number): void {
    // A group that is woken during this loop is stepped in the next turn, with the input that has arrived by then.
    const awake = this.#awake;
    this.#awake = new Set();
    const replicas: GroupReplica[] = [];
    let urgent = 0;
    for (const group of awake) {
      const replica = this.#ports.replica(group);
      if (replica === undefined) continue;
      replicas.push(replica);
      if (isUrgent(replica)) urgent += 1;
    }
    const { clock, turnSliceMs, measures } = this.#ports;
    for (let index = 0; index < replicas.length; index += 1) {
      if (index > 0 && clock.monotonicMs() - nowMs >= turnSliceMs) {
        measures.turnsCut.add(1);
        this.#awake = new Set([...replicas.slice(index).map(({ group }) => group), ...this.#awake]);
        return;
      }
      const replica = replicas[index] as GroupReplica;
      const share = urgent === 0 ? 1 / replicas.length : isUrgent(replica) ? 1 / urgent : 0;
      this.#collect(replica, nowMs, share);
    }
  }

  #collect(replica: GroupReplica, nowMs: number, share: number): void {
    const effects = replica.turn(nowMs, share);
    const batched = replica.serves && this.#ports.hasSingleLeader() ? this.#batchedFollower.chooseFor(replica) : 0;
    for (const outgoing of effects.send) this.#sendOf(replica, outgoing, batched);
    if (
      replica.core.awaitsDecision(effects.persist !== undefined) &&
      this.#decisionRequests.takeRequest(replica.leader, nowMs)
    )
      this.send(replica.leader, { type: 'decision-request' });
    this.#next.add(replica, effects, nowMs);
    this.#wakeUps.request(replica.group, effects.wakeAtMs ?? Infinity);
    for (const outgoing of effects.sendAfterPersist) this.#next.messages.push({ replica, outgoing });
  }

  /** Releases the messages of a next batch without writes. They wait only for the commit in flight, if there is one. */
  #releaseIfNothingToWrite(): void {
    if (!this.#next.isEmpty || this.#next.messages.length === 0) return;
    const holder = this.#committing;
    if (holder !== undefined) holder.messages.push(...this.#next.messages);
    else for (const { replica, outgoing } of this.#next.messages) this.#sendOf(replica, outgoing);
    this.#next = new CommitBatch();
  }

  #startCommit(): void {
    if (this.#committing !== undefined || this.#next.isEmpty) return;
    const batch = this.#next;
    this.#committing = batch;
    this.#commitRounds = 0;
    this.#next = new CommitBatch();
    this.#ports.measures.queueing.observe(this.#secondsSince(batch.sinceMs));
    batch.sinceMs = this.#ports.clock.monotonicMs();
    this.#ports.storage.commit(batch.writes, () => this.#committed(batch));
  }

  #committed(batch: CommitBatch): void {
    if (this.#stopped) return;
    this.#committing = undefined;
    const tookMs = this.#ports.clock.monotonicMs() - batch.sinceMs;
    this.#ports.measures.syncing.observe(tookMs / 1000);
    this.onSynced?.(tookMs, this.#commitRounds);
    // A replica may have been closed or replaced during the commit.
    const isOpen = (replica: GroupReplica): boolean => this.#ports.replica(replica.group) === replica;
    for (const { replica, outgoing } of batch.messages) if (isOpen(replica)) this.#sendOf(replica, outgoing);
    for (const [replica, receipt] of batch.receipts) if (isOpen(replica)) replica.input({ type: 'persisted', receipt });
    this.#hurryAll('commit');
    for (const replica of batch.receipts.keys())
      if (replica.core.batchedApply.isBatchFull && isOpen(replica)) this.#dueToApply.push(replica);
    for (const callback of batch.callbacks) callback();
    this.schedule();
  }

  #secondsSince(ms: number): number {
    return (this.#ports.clock.monotonicMs() - ms) / 1000;
  }

  #sendOf(replica: GroupReplica, { to, message }: Outgoing, batched: NodeId = 0): void {
    const frame = this.#frameTo(to);
    const start = beginReplicaMessage(frame.writer, replica.group);
    const bodyStart = frame.writer.length;
    replica.core.writeMessage(frame.writer, message);
    const purpose = replica.core.purposeAt(frame.writer.memory, bodyStart);
    const mayBatch = to === batched && purpose === 'entries' && !this.isAwaitedBy(to);
    frame.writer.endSized(start);
    if (frame.waitsFor === 'turn') return;
    if (mayBatch && this.#batchedFollower.mayDelay(frame.writer.length)) frame.waitsFor = 'batch';
    else if (purpose !== 'decision') this.#hurry(frame);
    else if (frame.waitsFor === 'round' && this.isAwaitedBy(to)) frame.waitsFor = 'commit';
  }

  /**
   * Sends the frames for the peers. The end of a commit usually sends acknowledgements, so awaited decisions wait for
   * it, though not beyond the heartbeat round.
   */
  #flushOutbox(): void {
    if (this.#outbox.size === 0) return;
    const outbox = this.#outbox;
    const isCommitting = this.#committing !== undefined && this.#commitRounds === 0;
    this.#outbox = new Map();
    for (const [peer, frame] of outbox) {
      const isDue = frame.waitsFor === 'turn' || (frame.waitsFor === 'commit' && !isCommitting);
      if (isDue) this.#sendFrame(peer, frame.writer);
      else this.#outbox.set(peer, frame);
    }
  }

  #sendFrame(to: NodeId, writer: Writer): void {
    this.#ports.transport.send(to, this.#finishFrame(to, writer));
  }

  #finishFrame(to: NodeId, writer: Writer): Uint8Array {
    const { storage, peerCommits } = this.#ports;
    writePeerMessage(writer, { type: 'commits', own: peerCommits.own(storage.commitCount), yours: peerCommits.of(to) });
    return writer.finish(this.#arena);
  }
}

/**
 * The failure detector's messages. Unsolicited heartbeats (round 0) are not timed, and a turn may have one for each
 * group.
 */
function isHeartbeat(message: PeerMessage): boolean {
  return message.type === 'heartbeat-request' || (message.type === 'heartbeat-reply' && message.round !== 0);
}

/**
 * Whether the replica leads and is behind in applying. Clients wait until a leader has applied all decided entries,
 * which after a restart is its whole log. Meanwhile the other replicas apply one entry per turn.
 */
function isUrgent(replica: GroupReplica): boolean {
  return replica.applied.isBehind && replica.serves;
}
