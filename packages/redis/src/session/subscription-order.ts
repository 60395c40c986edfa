/**
 * Orders a connection's reads after the subscriptions that the node has received on other connections.
 *
 * A client that awaits a value subscribes to the channel named like its key, and then reads the key on another
 * connection. Celery does not await the confirmation in between, because Redis subscribes at once. Here a subscription
 * takes a commit. If the read overtook it, the client could miss both the value and the message.
 *
 * 1. A parsed SUBSCRIBE is _pending_ while only changes of subscriptions precede it on its connection. Any other
 *    command could block, or wait for a read.
 * 2. A GET or MGET waits for the pending subscriptions to the names of its keys, but not for later ones.
 * 3. A read waits only for its own caller, so a token cannot delay another.
 *
 * State: the connection's changes of subscriptions that are running, those at the front of its inbox, and the last read
 * that has waited.
 */
import { ReplyError } from '../resp/reply.ts';
import type { Received, Words } from '../resp/request-parser.ts';
import type { PendingSubscriptions } from '../services/pubsub/pending-subscriptions.ts';
import { isJoinable } from './joinable-commands.ts';
import type { Session, Task } from './session.ts';

const READ = /^m?get$/i;
/** About the memory of a pending channel, besides its name. */
const CHANNEL_BYTES = 256;

/** A change of subscriptions. */
interface Change {
  readonly bytes: number;
  end(): void;
}

export class SubscriptionOrder {
  /** The memory of the queued changes. `Subscriptions` counts the channels of a running one. */
  heldBytes = 0;
  readonly #session: Pick<Session, 'callerId'>;
  readonly #pending: PendingSubscriptions;
  readonly #running: Change[] = [];
  readonly #queued: Change[] = [];
  #delayedRead: Words | undefined;

  constructor(session: Pick<Session, 'callerId'>, pending: PendingSubscriptions) {
    this.#session = session;
    this.#pending = pending;
  }

  /** Applies rule 1 to the inbox. `isBusy` tells whether an earlier command is unfinished. */
  update(inbox: readonly Received[], isBusy: boolean): void {
    if (!isBusy) endAll(this.#running);
    else if (this.#running.length === 0) return;
    while (this.#queued.length < inbox.length) {
      const next = inbox[this.#queued.length];
      if (!isJoinable(next)) return;
      this.#enqueue(next);
    }
  }

  /** Records that the first commands have left the inbox. `areOneTask` tells whether they run next, as one task. */
  onAccepted(count: number, areOneTask: boolean): void {
    if (this.#queued.length === 0) return;
    if (areOneTask) this.#running.push(...this.#dequeue(count));
    else endAll(this.#dequeue(Infinity));
  }

  /** Returns a task without a reply that must run before the command is accepted (rules 2 and 3). */
  prepare(received: Received): Task | undefined {
    if (received === this.#delayedRead) {
      this.#delayedRead = undefined;
      return undefined;
    }
    if (this.#pending.isEmpty || received instanceof ReplyError || !READ.test(received[0] as string)) return undefined;
    const ends = this.#pending.endsOf(this.#session.callerId, received.slice(1));
    if (ends.length === 0) return undefined;
    this.#delayedRead = received;
    return () => Promise.all(ends).then(() => '');
  }

  /** To be called when the connection drops its commands. */
  clear(): void {
    endAll(this.#running);
    endAll(this.#dequeue(Infinity));
  }

  #enqueue([name, ...names]: Words): void {
    const channels = name?.toLowerCase() === 'subscribe' ? names : [];
    const bytes = CHANNEL_BYTES * (channels.length + 1);
    this.heldBytes += bytes;
    this.#queued.push({ bytes, end: this.#pending.add(this.#session.callerId, channels) });
  }

  #dequeue(count: number): Change[] {
    const changes = this.#queued.splice(0, count);
    for (const { bytes } of changes) this.heldBytes -= bytes;
    return changes;
  }
}

function endAll(changes: Change[]): void {
  while (changes.length > 0) changes.pop()?.end();
}
