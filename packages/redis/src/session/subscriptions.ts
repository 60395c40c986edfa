/**
 * A connection's channels, patterns and shard channels.
 *
 * State: the names that are counted for it, and those that are delivered to it. They differ while a command waits for
 * its barrier, and for a Sentinel client.
 */
import type { ClientAccount } from '@kvorum/common/internal';
import { checkPattern, Glob } from '../data/glob.ts';
import { checkChannel } from '../data/names.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import { canGetEvents } from '../services/pubsub/keyspace-channels.ts';
import type { Subscriber } from '../services/pubsub/message-hub.ts';
import type { SubscriptionKind } from '../services/pubsub/sentinel-channels.ts';
import { isSentinelSubscription } from '../services/pubsub/sentinel-channels.ts';
import type { Services } from '../services/services.ts';
import type { Claimant } from '../services/pubsub/subscriber-counts.ts';

/** The connection, as its session pushes to it. */
export type Outlet = Omit<Subscriber, 'protocol' | 'isSentinelClient' | 'mayRead'> & Pick<Claimant, 'account'>;

type Owner = Pick<Subscriber, 'protocol' | 'mayRead'> & { readonly outlet: Outlet };

/** About the memory of a subscription, besides its name. */
const SUBSCRIPTION_BYTES = 512;
const KINDS = ['channel', 'pattern', 'shard'] as const;
const VERB_PREFIXES = { channel: '', pattern: 'p', shard: 's' };

export class Subscriptions implements Subscriber, Claimant {
  heldBytes = 0;
  readonly #services: Services;
  readonly #session: Owner;
  readonly #counted = noNames();
  readonly #active = noNames();
  /** The names of a Sentinel client that are counted without a write. */
  readonly #unstored = noNames();
  /** The counted names that can get keyspace events. */
  readonly #withEvents = noNames();
  /** Ends the command that waits for its barrier. */
  #onDone: (() => void) | undefined;
  /** If set, takes the confirmations instead of the connection. */
  #collected: string[] | undefined;

  constructor(services: Services, session: Owner) {
    this.#services = services;
    this.#session = session;
  }

  get size(): number {
    return this.#active.channel.size + this.#active.pattern.size + this.#active.shard.size;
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

  evict(reason: 'stalled' | 'memory' | 'missed'): void {
    this.#session.outlet.evict(reason);
  }

  /** Subscribes to the names, and pushes one reply for each. */
  subscribe(kind: SubscriptionKind, names: readonly string[]): Promise<void> {
    const added = [...new Set(names)].filter(
      (name) => !this.#counted[kind].has(name) && !this.#unstored[kind].has(name),
    );
    this.#services.subscribers.add(this, kind, added);
    for (const name of added) this.#counted[kind].add(name);
    this.heldBytes += bytesOf(added);
    for (const name of added) if (canGetEvents(kind, name)) this.#withEvents[kind].add(name);
    return this.#atBarrier(kind, 'subscribe', names, (name) => {
      this.#active[kind].add(name);
      this.#services.hub.add(this, kind, name);
      this.#services.sentinel.add(this, kind, name);
    });
  }

  /** Subscribes to Sentinel's events, without a write. The `readable` names also get the messages of clients. */
  async listen(kind: SubscriptionKind, names: readonly string[], readable: ReadonlySet<string>): Promise<void> {
    const { hub, sentinel, subscribers } = this.#services;
    let isOver = false;
    this.#onDone = () => (isOver = true);
    for (const name of readable) {
      if (this.#counted[kind].has(name) || this.#unstored[kind].has(name)) continue;
      this.#unstored[kind].add(name);
      subscribers.changeUnstored(kind, name, 1);
    }
    if (readable.size > 0) await hub.listen(this);
    for (const name of names) {
      if (isOver) return;
      this.#active[kind].add(name);
      sentinel.add(this, kind, name);
      if (readable.has(name)) hub.add(this, kind, name);
      this.#confirm(kind, 'subscribe', name);
    }
  }

  /** Ends these subscriptions, or all of the kind if none is given. */
  async unsubscribe(kind: SubscriptionKind, given: readonly string[]): Promise<void> {
    const names = given.length > 0 ? given : [...this.#active[kind]];
    if (names.length === 0) this.#confirm(kind, 'unsubscribe', null);
    else if (this.#uncount(kind, names))
      await this.#atBarrier(kind, 'unsubscribe', names, (name) => this.#deactivate(kind, name));
    else
      for (const name of names) {
        this.#deactivate(kind, name);
        this.#confirm(kind, 'unsubscribe', name);
      }
    if (!this.#needsEvents()) this.#services.expiries.leave(this);
    if (this.size === 0) this.clear();
  }

  /** Runs a command, and returns its encoded reply with the confirmations that it would have pushed. */
  async withConfirmations(run: () => Promise<string>): Promise<string> {
    const collected: string[] = [];
    this.#collected = collected;
    const reply = await run().finally(() => (this.#collected = undefined));
    return collected.join('') + reply;
  }

  clear(): void {
    for (const kind of KINDS) {
      this.#uncount(kind, [...this.#counted[kind], ...this.#unstored[kind]]);
      for (const name of this.#active[kind]) this.#deactivate(kind, name);
    }
    this.#services.hub.leave(this);
    this.#services.expiries.leave(this);
    this.#onDone?.();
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
    this.heldBytes -= bytesOf(removed);
    return removed.length > 0;
  }

  #deactivate(kind: SubscriptionKind, name: string): void {
    this.#active[kind].delete(name);
    this.#services.hub.remove(this, kind, name);
    this.#services.sentinel.remove(this, kind, name);
  }

  #atBarrier(
    kind: SubscriptionKind,
    verb: string,
    names: readonly string[],
    apply: (name: string) => void,
  ): Promise<void> {
    return new Promise((resolve) => {
      let isOver = false;
      this.#onDone = () => {
        isOver = true;
        resolve();
      };
      const onReached = (): void => {
        // A push can evict the connection.
        for (const name of names) {
          if (isOver) return;
          apply(name);
          this.#confirm(kind, verb, name);
        }
        resolve();
      };
      const { hub, expiries } = this.#services;
      hub.enter(this);
      if (this.#needsEvents()) expiries.join(this, () => hub.atBarrier(this, onReached));
      else hub.atBarrier(this, onReached);
    });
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
