/**
 * A connection's channels and patterns.
 *
 * State: the names that are counted for it, and those that the hub delivers to it. They differ only while a command waits for its barrier.
 */
import type { ClientAccount } from '@kvorum/common/internal';
import { checkPattern, Glob } from '../data/glob.ts';
import { checkChannel } from '../data/names.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import type { Subscriber } from '../services/message-hub.ts';
import type { Services } from '../services/services.ts';
import type { Claimant, SubscriptionKind } from '../services/subscriber-counts.ts';

/** The connection, as its session pushes to it. */
export type Outlet = Omit<Subscriber, 'protocol'> & Pick<Claimant, 'account'>;

/** About the memory of a subscription, besides its name. */
const SUBSCRIPTION_BYTES = 512;
const KINDS = ['channel', 'pattern'] as const;

export class Subscriptions implements Subscriber, Claimant {
  heldBytes = 0;
  readonly #services: Services;
  readonly #session: { readonly protocol: Protocol; readonly outlet: Outlet };
  readonly #counted = { channel: new Set<string>(), pattern: new Set<string>() };
  readonly #active = { channel: new Set<string>(), pattern: new Set<string>() };
  /** Ends the command that waits for its barrier. */
  #onDone: (() => void) | undefined;

  constructor(services: Services, session: { readonly protocol: Protocol; readonly outlet: Outlet }) {
    this.#services = services;
    this.#session = session;
  }

  get size(): number {
    return this.#active.channel.size + this.#active.pattern.size;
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

  push(text: string): boolean {
    return this.#session.outlet.push(text);
  }

  evict(reason: 'stalled' | 'memory' | 'missed'): void {
    this.#session.outlet.evict(reason);
  }

  /** Subscribes to the names, and pushes one reply for each. */
  subscribe(kind: SubscriptionKind, names: readonly string[]): Promise<void> {
    const added = [...new Set(names)].filter((name) => !this.#counted[kind].has(name));
    this.#services.subscribers.add(this, kind, added);
    for (const name of added) this.#counted[kind].add(name);
    this.heldBytes += bytesOf(added);
    return this.#atBarrier(kind, 'subscribe', names, (name) => {
      this.#active[kind].add(name);
      this.#services.hub.add(this, kind, name);
    });
  }

  /** Ends these subscriptions, or all of the kind if none is given. */
  async unsubscribe(kind: SubscriptionKind, given: readonly string[]): Promise<void> {
    const names = given.length > 0 ? given : [...this.#active[kind]];
    if (!this.#uncount(kind, names))
      for (const name of names.length > 0 ? names : [null]) this.#confirm(kind, 'unsubscribe', name);
    else await this.#atBarrier(kind, 'unsubscribe', names, (name) => this.#deactivate(kind, name));
    if (this.size === 0) this.clear();
  }

  clear(): void {
    for (const kind of KINDS) {
      this.#uncount(kind, [...this.#counted[kind]]);
      for (const name of this.#active[kind]) this.#deactivate(kind, name);
    }
    this.#services.hub.leave(this);
    this.#onDone?.();
  }

  /** Removes the names from the subscriber counts. Returns whether one of them was counted. */
  #uncount(kind: SubscriptionKind, names: readonly string[]): boolean {
    const removed = names.filter((name) => this.#counted[kind].delete(name));
    this.#services.subscribers.remove(this, kind, removed);
    this.heldBytes -= bytesOf(removed);
    return removed.length > 0;
  }

  #deactivate(kind: SubscriptionKind, name: string): void {
    this.#active[kind].delete(name);
    this.#services.hub.remove(this, kind, name);
  }

  #atBarrier(
    kind: SubscriptionKind,
    verb: string,
    names: readonly string[],
    apply: (name: string) => void,
  ): Promise<void> {
    return new Promise((resolve) => {
      let isOver = false;
      this.#onDone = () => resolve(void (isOver = true));
      this.#services.hub.atBarrier(this, () => {
        // A push can evict the connection.
        for (const name of names) {
          if (isOver) return;
          apply(name);
          this.#confirm(kind, verb, name);
        }
        resolve();
      });
    });
  }

  #confirm(kind: SubscriptionKind, verb: string, name: string | null): void {
    const items = [kind === 'pattern' ? `p${verb}` : verb, name, this.size];
    this.push(encodeReply({ type: 'push', items }, this.protocol));
  }
}

/** Returns the text that a token's prefixes must cover. Fails for an invalid name. */
export function scopeOf(kind: SubscriptionKind, name: string): string {
  if (kind === 'pattern') checkPattern(name);
  const scope = kind === 'pattern' ? new Glob(name).prefix : name;
  checkChannel(scope);
  return scope;
}

function bytesOf(names: readonly string[]): number {
  return names.reduce((sum, { length }) => sum + SUBSCRIPTION_BYTES + length, 0);
}
