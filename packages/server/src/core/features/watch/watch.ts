/**
 * One watch request: its stream of replies, and a subscription for each of its groups.
 *
 * State: the groups that have not ended, and the subscriptions that are due, in round-robin order. Invariants: changes
 * and progress are sent only while the stream has credit; each group ends once, and the last one ends the stream.
 */
import type { GroupId, Version, WatchEnd, WatchPart, WatchProgress, WatchRequest, WatchTarget } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import type { Refused } from '../../messages/replies.ts';
import type { Responder } from '../../requests/responder.ts';
import type { SubscribedGroup, Turn } from './subscription.ts';
import { Subscription } from './subscription.ts';
import { REPLY_COST } from './work.ts';

/** The size at which a reply ends, once its revision is complete, so that other streams and replies are served too. */
const REPLY_BYTES_MAX = 64 * 1024;
/** The same limit on the work of a reply, because a scan may find nothing. */
const REPLY_COST_MAX = 4 * REPLY_BYTES_MAX;
/** A new watch skips none of these reports, because its client may be waiting for them to complete a state. */
const FIRST_REPORTS = 2;

/** The connection as its watches see it. */
export interface WatchLink {
  /** @internal */
  readonly usage: ClientAccount;
  /** Whether more may be pushed now without delaying the connection's other replies. */
  readonly hasRoomToPush: boolean;
}

export interface WatchOwner {
  /** The watch has credit and something to send. */
  onReady(watch: Watch): void;
  /** `end` is undefined if the client cancelled the watch, or has gone. */
  onGroupEnded(watch: Watch, group: GroupId, end: WatchEnd | undefined): void;
  onClosed(watch: Watch): void;
}

export class Watch {
  readonly link: WatchLink;
  readonly target: WatchTarget;
  readonly splits: number;
  readonly #responder: Responder;
  readonly #owner: WatchOwner;
  /** A group has no subscription while it waits for its starting revision. */
  readonly #groups = new Map<GroupId, Subscription | undefined>();
  readonly #due = new Set<Subscription>();
  #owesProgress = false;
  #reports = 0;
  #skippedReports = 0;

  constructor({ target, groups, splits = 0 }: WatchRequest, responder: Responder, link: WatchLink, owner: WatchOwner) {
    this.link = link;
    this.target = target;
    this.splits = splits;
    this.#responder = responder;
    this.#owner = owner;
    for (const { group } of groups) this.#groups.set(group, undefined);
    responder.onCredit(() => this.#onCredit());
  }

  get isReady(): boolean {
    return (this.#due.size > 0 || this.#owesProgress) && this.#groups.size > 0 && this.#responder.credit > 0;
  }

  subscribe(group: SubscribedGroup, from: Version): void {
    const subscription = new Subscription(group, this.target, from, this.#onDue);
    this.#groups.set(group.id, subscription);
    this.#onDue(subscription);
  }

  end(group: GroupId, end: WatchEnd): void {
    this.#drop(group, end);
    this.#send([{ type: 'ended', group, end }]);
  }

  /** Ends all groups. The client resumes from its cursor, at any member that is below its limits. */
  displace(refused: Refused): void {
    for (const group of this.#groups.keys()) this.#drop(group, undefined);
    this.#responder.reply(refused);
  }

  /**
   * Reports progress at once if the stream and the connection allow it, and otherwise when they do. Returns the parts
   * sent now.
   */
  reportProgress(turn: Turn): readonly WatchProgress[] {
    turn.cost += REPLY_COST;
    this.#owesProgress = true;
    this.#reports += 1;
    this.#skippedReports = 0;
    if (!this.isReady) return [];
    if (this.link.hasRoomToPush) return this.#sendProgress(turn);
    this.#owner.onReady(this);
    return [];
  }

  /**
   * Leaves out this round's report if the watch is idle, its groups are `proven`, and it has had a report within
   * `rounds`.
   */
  skipsReport(rounds: number, proven: ReadonlySet<GroupId>): boolean {
    if (this.#reports < FIRST_REPORTS || this.#skippedReports + 1 >= rounds) return false;
    for (const [group, subscription] of this.#groups)
      if (subscription?.isIdle !== true || !proven.has(group)) return false;
    this.#skippedReports += 1;
    return true;
  }

  /** Sends one reply with changes, and the progress that is owed. */
  serve(turn: Turn): void {
    const costMax = turn.cost + REPLY_COST_MAX;
    let bytesLeft = Math.min(this.#responder.credit, REPLY_BYTES_MAX);
    let visitsLeft = this.#due.size;
    const parts: WatchPart[] = [];
    for (const subscription of this.#due) {
      if (visitsLeft === 0 || bytesLeft <= 0 || turn.cost >= costMax) break;
      visitsLeft -= 1;
      this.#due.delete(subscription);
      const read = subscription.read(turn, bytesLeft);
      if (subscription.isDue) this.#due.add(subscription);
      if (read?.type === 'progress') {
        parts.push(read);
        bytesLeft -= read.changes.length;
      } else if (read !== undefined) {
        parts.push({ type: 'ended', group: subscription.group, end: read });
        this.#drop(subscription.group, read);
      }
    }
    turn.cost += REPLY_COST;
    this.#send(parts);
    if (this.#owesProgress && this.isReady) this.#sendProgress(turn);
  }

  #sendProgress(turn: Turn): WatchProgress[] {
    this.#owesProgress = false;
    const parts: WatchProgress[] = [];
    for (const subscription of this.#groups.values()) {
      const part = subscription?.progress(turn);
      if (part !== undefined) parts.push(part);
    }
    this.#send(parts);
    return parts;
  }

  #send(parts: readonly WatchPart[]): void {
    if (parts.length === 0) return;
    if (this.#groups.size > 0) this.#responder.push({ type: 'watched', parts });
    else this.#responder.reply({ type: 'watched', parts });
  }

  readonly #onDue = (subscription: Subscription): void => {
    this.#due.add(subscription);
    if (this.isReady) this.#owner.onReady(this);
  };

  #onCredit(): void {
    if (this.#responder.isAbandoned()) for (const group of this.#groups.keys()) this.#drop(group, undefined);
    else if (this.isReady) this.#owner.onReady(this);
  }

  #drop(group: GroupId, end: WatchEnd | undefined): void {
    const subscription = this.#groups.get(group);
    if (subscription !== undefined) {
      subscription.close();
      this.#due.delete(subscription);
    }
    this.#groups.delete(group);
    this.#owner.onGroupEnded(this, group, end);
    if (this.#groups.size === 0) this.#owner.onClosed(this);
  }
}
