/** Hands each event of a member's replicas to the components that it concerns, and to the log. Stateless. */
import type { GroupId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { ReplicaEvent } from '../../replication/replication-protocol.ts';
import type { HostOptions, HostPorts } from './host-options.ts';
import type { LayoutApplier } from './layout-applier.ts';
import type { PeerDispatcher } from './peer-dispatch.ts';
import type { MemberComponents } from './member-components.ts';

type EventPorts = Pick<HostPorts, 'clock' | 'logStorage'>;
type EventOptions = Pick<HostOptions, 'measures' | 'onElected' | 'onOtherLog' | 'onLearnt'>;

interface EventHandlers extends MemberComponents {
  readonly dispatcher: PeerDispatcher;
  readonly layoutApplier: LayoutApplier;
}

export class ReplicaEvents {
  readonly #ports: EventPorts;
  readonly #options: EventOptions;
  readonly #handlers: EventHandlers;

  constructor(ports: EventPorts, options: EventOptions, handlers: EventHandlers) {
    this.#ports = ports;
    this.#options = options;
    this.#handlers = handlers;
  }

  onEvent(group: GroupId, event: ReplicaEvent): void {
    if (event.type === 'applied') return this.#onApplied(group);
    const { measures } = this.#options;
    const { eventLog, layouts, layoutApplier, liveness, balancer, dispatcher, receiver, set } = this.#handlers;
    switch (event.type) {
      case 'leading':
        eventLog.tell(group, event);
        this.#options.onElected?.(group, event.term.number, eventLog.reasonToLead(group));
        if (group === METADATA_GROUP) layouts.onLeadingMetadata();
        layoutApplier.proposeConfigurations();
        this.#handlers.features.onLeading(group);
        return;
      case 'heartbeat-changed':
        liveness.broadcast(group);
        return;
      case 'standing':
        measures.elections[eventLog.onStanding(group)].add(1);
        return;
      case 'leader-changed':
        balancer.onLeaderChanged(group, event.term, event.former);
        measures.leaderChanges.add(1);
        break;
      case 'leader-transferred':
        balancer.onTransferred(group);
        measures.leaderTransfers.add(1);
        break;
      case 'asked-to-lead':
        balancer.onAskedToLead(group, event.from);
        break;
      case 'quorum-lost':
      case 'stepped-down':
      case 'implausible':
      case 'learner-waits':
      case 'reconfigured':
        break;
      case 'bad-message':
        dispatcher.onBadFrame(event.from, event.reason);
        return;
      case 'other-log':
        // A diverged follower stops the node, which must not happen in the middle of a turn.
        if (event.follows) this.#ports.clock.defer(() => this.#options.onOtherLog(group, event.from));
        else eventLog.tell(group, event);
        return;
      case 'learner-done':
        this.#onLearnerDone(group);
        break;
      case 'split':
        set.onSplit(group);
        break;
      case 'retention-exceeded':
        measures.retentionExceeded.add(1);
        break;
      case 'snapshot-needed':
        // A transfer that cannot be written would only pin the sender's tables and logs. The leader offers it again.
        if (this.#ports.logStorage.isFull) return;
        if (this.#handlers.set.isHeldUp(group, receiver)) return;
        if (receiver.fetch(group, event.from, event.atLeast)) eventLog.tell(group, event);
        return;
    }
    eventLog.tell(group, event);
  }

  onClosed(group: GroupId): void {
    const { liveness, sender, receiver, eventLog, features } = this.#handlers;
    liveness.onReplicaChanged();
    sender.forget(group);
    receiver.forget(group);
    eventLog.forget(group);
    features.onReplicaClosed(group);
  }

  #onLearnerDone(group: GroupId): void {
    const { learning, loop } = this.#handlers;
    const isMetadata = group === METADATA_GROUP;
    if (!isMetadata) learning.delete(group);
    const onDurable = (): void => (isMetadata ? learning.onMetadataCaughtUp() : this.#options.onLearnt([group]));
    // The entries that the replica received in this step are not durable yet.
    this.#ports.clock.defer(() => loop.whenCommitted(onDurable));
  }

  #onApplied(group: GroupId): void {
    const { flusher, features, layouts } = this.#handlers;
    flusher.onApplied(group);
    features.onApplied(group);
    if (group === METADATA_GROUP) layouts.onMetadataApplied();
  }
}
