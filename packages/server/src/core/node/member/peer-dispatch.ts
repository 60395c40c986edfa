/**
 * Decodes peer frames and hands each message to the component that serves it.
 *
 * State: the count of malformed frames. Invariants: no message is delivered after `stop`, not even the rest of the
 * current frame; a request with a large reply is served once per frame, however often the frame repeats it.
 */
import type { NodeId } from '@kvorum/common';
import { DecodeError, nodeName } from '@kvorum/common';
import type { HostOptions, HostPorts } from './host-options.ts';
import { decodePeerFrame } from '../../messages/peer-codec.ts';
import type { CommitCount, PeerMessage } from '../../messages/peer-protocol.ts';
import { SNAPSHOT_WINDOW } from '../../messages/peer-protocol.ts';
import type { MemberComponents } from './member-components.ts';

type DispatchPorts = Pick<HostPorts, 'logger' | 'logStorage'>;
type DispatchOptions = Pick<HostOptions, 'measures' | 'peerCommits' | 'onForgotten' | 'control' | 'redis'>;

export class PeerDispatcher {
  readonly #ports: DispatchPorts;
  readonly #options: DispatchOptions;
  readonly #handlers: MemberComponents;
  #badFrames = 0;
  #stopped = false;

  constructor(ports: DispatchPorts, options: DispatchOptions, handlers: MemberComponents) {
    this.#ports = ports;
    this.#options = options;
    this.#handlers = handlers;
  }

  get badFrames(): number {
    return this.#badFrames;
  }

  stop(): void {
    this.#stopped = true;
  }

  onFrame(from: NodeId, frame: Uint8Array): void {
    if (this.#stopped) return;
    let messages;
    try {
      messages = decodePeerFrame(frame, this.#handlers.heartbeats.answerOf(from)?.groups);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.onBadFrame(from, error.message);
      return;
    }
    let served: Set<string> | undefined;
    for (const message of messages) {
      const key = deduplicationKey(message);
      if (key !== undefined) {
        served ??= new Set();
        if (served.has(key)) continue;
        served.add(key);
      }
      this.#onMessage(from, message);
      // The message may have revealed a stale data directory.
      if (this.#stopped) return;
    }
  }

  /** Counts and logs a frame, or a replica message within one, that does not decode. */
  onBadFrame(from: NodeId, reason: string): void {
    this.#badFrames += 1;
    this.#options.measures.badFrames.add(1);
    const peer = nodeName(from);
    this.#ports.logger.warn(`dropped a malformed frame from ${peer}: ${reason}`, { event: 'peer.bad-frame', peer });
  }

  #onMessage(from: NodeId, message: PeerMessage): void {
    const { replicas, liveness, layouts, router, sender, receiver, features } = this.#handlers;
    switch (message.type) {
      case 'heartbeat-request':
        this.#options.redis?.()?.onHeartbeatRequest(from, message.round);
        liveness.onRequest(from, message.round);
        return;
      case 'heartbeat-reply':
        liveness.onReply(from, message);
        this.#handlers.clocks.onHeartbeat(from);
        if (message.epoch > layouts.current.epoch) this.#handlers.send(from, { type: 'layout-request' });
        return;
      case 'large-request':
        this.#handlers.heartbeats.grace.extend();
        return;
      case 'decision-request':
        this.#handlers.loop.onDecisionRequest(from);
        return;
      case 'sync-wave':
        return;
      case 'redis-report':
        this.#options.redis?.()?.onReport(from, message.report);
        return;
      case 'complaint':
        this.#handlers.complaints.onComplaint(from);
        return;
      case 'sync-time-request':
        this.#handlers.diskSpeed.onRequest(from, message);
        return;
      case 'sync-time-reply':
        this.#handlers.diskSpeed.onReply(from, message);
        return;
      case 'commits':
        this.#onWriteCounts(from, message.own, message.yours);
        return;
      case 'replica':
        replicas.get(message.group)?.input({ type: 'message', from, body: message.body });
        return;
      case 'time':
        replicas.get(message.group)?.onTimeMessage(from, message.body);
        return;
      case 'forward':
        router.onForward(from, message);
        return;
      case 'forwarded':
        router.onForwarded(from, message);
        return;
      case 'pin':
        features.snapshots.onMessage(from, message.body);
        return;
      case 'layout-request':
        this.#handlers.send(from, { type: 'layout', layout: layouts.current });
        return;
      case 'layout':
        layouts.adopt(message.layout);
        return;
      case 'snapshot-request':
        sender.onRequest(from, message);
        return;
      case 'snapshot-inventory':
        sender.onInventory(from, message);
        return;
      case 'snapshot-retain':
        sender.onRetain(from, message);
        return;
      case 'snapshot-part':
        receiver.onPart(from, message);
        return;
      case 'snapshot-lost':
        receiver.onLost(from, message);
        return;
      case 'disk-space':
        features.disk.onReport(from, message);
        return;
      case 'memory':
        features.budgets.onReport(from, message);
        return;
      case 'clock-request':
        this.#handlers.clocks.onRequest(from, message);
        return;
      case 'clock-reply':
        this.#handlers.clocks.onReply(from, message);
        return;
      case 'size-request':
        this.#handlers.rebuildGuard.onRequest(from, message);
        return;
      case 'scrub-request':
        this.#handlers.rebuildGuard.onScrubRequest(from, message);
        return;
      case 'scrub-refusal':
        this.#handlers.rebuildGuard.onScrubRefusal(from, message);
        return;
      case 'size-reply':
        this.#handlers.rebuildGuard.onReply(from, message);
        return;
      case 'spare':
      case 'disk-full':
      case 'split-report':
      case 'silence-request':
      case 'silence-reply':
        this.#options.control?.onMessage(from, message);
        return;
    }
  }

  /**
   * If the peer has seen more WAL writes from this node than the disk holds, the data directory is stale: see
   * peer-commits.ts.
   */
  #onWriteCounts(from: NodeId, ofPeer: CommitCount, seen: CommitCount): void {
    const { peerCommits } = this.#options;
    peerCommits.note(from, ofPeer);
    if (seen.count <= peerCommits.own(this.#ports.logStorage.commitCount).count) return;
    if (peerCommits.isOwn(seen)) return this.#options.onForgotten(from, seen.count);
    const peer = nodeName(from);
    this.#ports.logger.warn(
      `ignored a claim by ${peer} that this node made ${seen.count} WAL writes: the proof is invalid`,
      {
        event: 'peer.implausible',
        peer,
      },
    );
  }
}

/** Identifies a request whose reply may be much larger than the request; undefined for any other message. */
function deduplicationKey(message: PeerMessage): string | undefined {
  switch (message.type) {
    case 'heartbeat-request':
    case 'layout-request':
      return message.type;
    case 'snapshot-request':
      return `${message.type} ${message.group} ${message.part % SNAPSHOT_WINDOW}`;
    default:
      return undefined;
  }
}
