/**
 * A connection's channels, patterns and shard channels.
 *
 * 1. A subscription collects messages from the arrival of its command. Celery reads a result on another connection
 *    without awaiting the confirmation, and would otherwise miss both the result and its message.
 * 2. A change is confirmed at a barrier of the hub, once the cluster counts it. The connection's next changes begin
 *    meanwhile, and share the next barrier.
 * 3. A message is held until its subscription is confirmed, and later messages queue behind it.
 *
 * State: the names that are counted for the connection, those that are confirmed to it, the changes in between, and the
 * held messages. A Sentinel client's names are confirmed without a stored count.
 */
import type { ClientAccount } from '@kvorum/common/internal';
import { checkPattern, Glob } from '../data/glob.ts';
import { checkChannel } from '../data/names.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import { canGetEvents } from '../services/pubsub/keyspace-channels.ts';
import type { Message, Subscriber } from '../services/pubsub/message-hub.ts';
import type { SubscriptionKind } from '../services/pubsub/sentinel-channels.ts';
import { isSentinelSubscription } from '../services/pubsub/sentinel-channels.ts';
import type { Services } from '../services/services.ts';
import type { Claimant } from '../services/pubsub/subscriber-counts.ts';

/** The connection, as its session pushes to it. */
export type Outlet = Omit<Subscriber, 'protocol' | 'isSentinelClient' | 'mayRead' | 'deliver'> &
  Pick<Claimant, 'account'>;

type Owner = Pick<Subscriber, 'protocol' | 'mayRead'> & { readonly outlet: Outlet };

/** A command that awaits its confirmations. */
interface Change {
  readonly verb: 'subscribe' | 'unsubscribe';
  readonly kind: SubscriptionKind;
  readonly names: readonly string[];
}

/** About the memory of a subscription, besides its name. */
const SUBSCRIPTION_BYTES = 512;
const KINDS = ['channel', 'pattern', 'shard'] as const;
const VERB_PREFIXES = { channel: '', pattern: 'p', shard: 's' };

export class Subscriptions implements Subscriber, Claimant {
  readonly #services: Services;
  readonly #session: Owner;
  readonly #counted = noNames();
  readonly #active = noNames();
  /** The names of a Sentinel client that are counted without a write. */
  readonly #unstored = noNames();
  /** The counted names that can get keyspace events. */
  readonly #withEvents = noNames();
  #countedBytes = 0;
  /** Oldest first. `clear` replaces the array, which tells a command in progress to stop. */
  #changes: Change[] = [];
  #held: Message[] = [];
  /** The memory of the changes and of the held messages. */
  #pendingBytes = 0;
  #onSettled: (() => void) | undefined;
  /** If set, takes the confirmations instead of the connection. */
  #collected: string[] | undefined;

  constructor(services: Services, session: Owner) {
    this.#services = services;
    this.#session = session;
  }

  get size(): number {
    return this.#active.channel.size + this.#active.pattern.size + this.#active.shard.size;
  }

  get heldBytes(): number {
    return this.#countedBytes + this.#pendingBytes;
  }

  get isChanging(): boolean {
    return this.#changes.length > 0;
  }

  get isSentinelClient(): boolean {
    for (const kind of KINDS)
      for (const name of this.#active[kind]) if (!isSentinelSubscription(kind, name)) return false;
    return true;
  }

  get protocol(): Protocol {
    return this.#session.protocol;
  }

  get account(): ClientAccount | undefined {
    return this.#session.outlet.account;
  }

  get backlogBytes(): number {
    return this.#session.outlet.backlogBytes;
  }

  countOf(kind: SubscriptionKind): number {
    return this.#active[kind].size;
  }

  mayRead(name: string): boolean {
    return this.#session.mayRead(name);
  }

  push(text: string): boolean {
    return this.#session.outlet.push(text);
  }

  deliver(message: Message): boolean {
    if (this.#held.length === 0 && this.#active[message.kind].has(message.name)) return this.push(message.text);
    this.#held.push(message);
    this.#pendingBytes += message.text.length;
    // A push makes the connection count what it holds, which may evict it.
    return this.push('');
  }

  /** Resolves once no change awaits its confirmation. Only one call may wait. */
  settled(): Promise<void> {
    return this.isChanging ? new Promise((resolve) => (this.#onSettled = resolve)) : Promise.resolve();
  }

  evict(reason: 'stalled' | 'memory' | 'missed'): void {
    this.#session.outlet.evict(reason);
  }

  /** Subscribes to the names, and later pushes one reply for each. */
  subscribe(kind: SubscriptionKind, names: readonly string[]): void {
    const added = [...new Set(names)].filter(
      (name) => !this.#counted[kind].has(name) && !this.#unstored[kind].has(name),
    );
    this.#services.subscribers.add(this, kind, added);
    for (const name of added) {
      this.#counted[kind].add(name);
      if (canGetEvents(kind, name)) this.#withEvents[kind].add(name);
      this.#services.hub.add(this, kind, name);
    }
    this.#countedBytes += bytesOf(added);
    this.#enqueue({ verb: 'subscribe', kind, names });
  }

  /** Subscribes to Sentinel's events, without a write. The `readable` names also get the messages of clients. */
  async listen(kind: SubscriptionKind, names: readonly string[], readable: ReadonlySet<string>): Promise<void> {
    const { hub, sentinel, subscribers } = this.#services;
    const changes = this.#changes;
    await this.settled();
    if (changes !== this.#changes) return;
    for (const name of readable) {
      if (this.#counted[kind].has(name) || this.#unstored[kind].has(name)) continue;
      this.#unstored[kind].add(name);
      subscribers.changeUnstored(kind, name, 1);
    }
    if (readable.size > 0) await hub.listen(this);
    for (const name of names) {
      if (changes !== this.#changes) return;
      this.#active[kind].add(name);
      sentinel.add(this, kind, name);
      if (readable.has(name)) hub.add(this, kind, name);
      this.#confirm(kind, 'subscribe', name);
    }
  }

  /** Ends these subscriptions, or all of the kind if none is given. */
  unsubscribe(kind: SubscriptionKind, given: readonly string[]): void {
    const names = given.length > 0 ? given : [...this.#active[kind]];
    const change = { verb: 'unsubscribe', kind, names } as const;
    if (this.#uncount(kind, names) || this.isChanging) return this.#enqueue(change);
    if (names.length === 0) this.#confirm(kind, 'unsubscribe', null);
    this.#apply(change);
    this.#leaveUnneeded();
  }

  /** Runs a command, and returns its encoded reply with the confirmations that it would have pushed. */
  async withConfirmations(run: () => Promise<string>): Promise<string> {
    const collected: string[] = [];
    this.#collected = collected;
    const reply = await run()
      .finally(() => this.settled())
      .finally(() => (this.#collected = undefined));
    return collected.join('') + reply;
  }

  clear(): void {
    const { hub, expiries } = this.#services;
    const changes = this.#changes;
    [this.#changes, this.#held, this.#pendingBytes] = [[], [], 0];
    for (const kind of KINDS) {
      this.#uncount(kind, [...this.#counted[kind], ...this.#unstored[kind]]);
      for (const name of this.#active[kind]) this.#deactivate(kind, name);
    }
    for (const { kind, names } of changes) for (const name of names) hub.remove(this, kind, name);
    hub.leave(this);
    expiries.leave(this);
    this.#onSettled?.();
  }

  #needsEvents(): boolean {
    return KINDS.some((kind) => this.#withEvents[kind].size > 0);
  }

  /** Removes the names from the subscriber counts. Returns whether a stored count has changed. */
  #uncount(kind: SubscriptionKind, names: readonly string[]): boolean {
    for (const name of names)
      if (this.#unstored[kind].delete(name)) this.#services.subscribers.changeUnstored(kind, name, -1);
    const removed = names.filter((name) => this.#counted[kind].delete(name));
    this.#services.subscribers.remove(this, kind, removed);
    for (const name of removed) this.#withEvents[kind].delete(name);
    this.#countedBytes -= bytesOf(removed);
    return removed.length > 0;
  }

  #activate(kind: SubscriptionKind, name: string): void {
    this.#active[kind].add(name);
    this.#services.hub.add(this, kind, name);
    this.#services.sentinel.add(this, kind, name);
  }

  #deactivate(kind: SubscriptionKind, name: string): void {
    this.#active[kind].delete(name);
    this.#services.sentinel.remove(this, kind, name);
    // A later change may have subscribed again.
    if (!this.#counted[kind].has(name)) this.#services.hub.remove(this, kind, name);
  }

  #enqueue(change: Change): void {
    this.#pendingBytes += bytesOf(change.names);
    if (this.#changes.push(change) === 1) this.#awaitBarrier();
  }

  #awaitBarrier(): void {
    const changes = this.#changes;
    const count = changes.length;
    const onReached = (): void => {
      for (const change of changes.slice(0, count)) {
        this.#pendingBytes -= bytesOf(change.names);
        this.#apply(change);
        if (changes !== this.#changes) return;
      }
      changes.splice(0, count);
      if (this.isChanging) return this.#awaitBarrier();
      this.#leaveUnneeded();
      this.#onSettled?.();
    };
    const { hub, expiries } = this.#services;
    hub.enter(this);
    if (this.#needsEvents()) expiries.join(this, () => hub.atBarrier(this, onReached));
    else hub.atBarrier(this, onReached);
  }

  #apply({ verb, kind, names }: Change): void {
    const changes = this.#changes;
    for (const name of names) {
      if (verb === 'subscribe') this.#activate(kind, name);
      else this.#deactivate(kind, name);
      this.#confirm(kind, verb, name);
      // A push can evict the connection.
      if (changes !== this.#changes) return;
    }
    this.#releaseHeld();
  }

  /** Sends the held messages up to the first whose subscription is unconfirmed. Drops those of ended subscriptions. */
  #releaseHeld(): void {
    const isActive = ({ kind, name }: Message): boolean => this.#active[kind].has(name);
    const waiting = this.#held.findIndex(
      (each) => !isActive(each) && this.#services.hub.has(this, each.kind, each.name),
    );
    const released = this.#held.splice(0, waiting < 0 ? Infinity : waiting);
    for (const { text } of released) this.#pendingBytes -= text.length;
    for (const message of released) if (isActive(message)) this.push(message.text);
  }

  #leaveUnneeded(): void {
    if (!this.#needsEvents()) this.#services.expiries.leave(this);
    if (this.size === 0) this.#services.hub.leave(this);
  }

  #confirm(kind: SubscriptionKind, verb: string, name: string | null): void {
    const shards = this.countOf('shard');
    const items = [VERB_PREFIXES[kind] + verb, name, kind === 'shard' ? shards : this.size - shards];
    const confirmation = encodeReply({ type: 'push', items }, this.protocol);
    if (this.#collected === undefined) this.push(confirmation);
    else this.#collected.push(confirmation);
  }
}

/** Returns the text that a token's prefixes must cover. Fails for an invalid name. */
export function scopeOf(kind: SubscriptionKind, name: string): string {
  if (kind === 'pattern') checkPattern(name);
  const scope = kind === 'pattern' ? new Glob(name).prefix : name;
  checkChannel(scope);
  return scope;
}

function noNames(): Record<SubscriptionKind, Set<string>> {
  return { channel: new Set(), pattern: new Set(), shard: new Set() };
}

function bytesOf(names: readonly string[]): number {
  return names.reduce((sum, { length }) => sum + SUBSCRIPTION_BYTES + length, 0);
}
