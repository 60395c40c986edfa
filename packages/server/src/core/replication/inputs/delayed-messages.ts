/**
 * Backpressure from a follower whose disk cannot keep up with the entries that it accepts. It delays its leader's
 * messages, as a slow link would, so the leader's window stops further entries. Otherwise its unapplied or unflushed
 * entries would fill the memory and slow down a failover.
 *
 * State: the delayed messages, in order.
 */
import { mark } from '../../support/marks.ts';
import type { GroupLimits } from '../../support/group-limits.ts';
import type { ReplicaInput } from '../replication-protocol.ts';

type Message = Extract<ReplicaInput, { type: 'message' }>;

/**
 * The most messages that are delayed, per share (group-limits.ts). Further messages, and those beyond the group's
 * memory, are dropped, and the leader sends their entries again.
 */
const MESSAGES_MAX = 256;

export class DelayedMessages {
  isEmpty = true;
  readonly #messages: Message[] = [];
  #bytes = 0;

  add(message: Message, limits: GroupLimits): void {
    mark('follower-waits-for-reads');
    if (this.#messages.length >= limits.share(MESSAGES_MAX) || this.#bytes >= limits.delayedMessageBytesMax) return;
    this.#messages.push(message);
    this.isEmpty = false;
    this.#bytes += message.body.length;
  }

  takeAll(): readonly Message[] {
    this.#bytes = 0;
    this.isEmpty = true;
    return this.#messages.splice(0);
  }
}
