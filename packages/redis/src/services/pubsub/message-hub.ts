/**
 * Delivers the cluster's messages to this node's subscribers. All messages are events of one partition, which one watch
 * follows, so each arrives once and in the order of the commits.
 *
 * The watch runs while the gateway has connections, so a new subscriber misses no message that commits later. It may
 * also get an earlier one that the watch had not yet delivered. To keep that rare, a publisher waits for its own node's
 * watch.
 *
 * A change of a subscription is confirmed at a barrier: an event that the hub writes with the subscriber counts, and
 * then meets in its own watch. So a subscription ends after all messages that were committed before its UNSUBSCRIBE.
 *
 * State: the subscribers by channel and pattern, the watch, and the changes that wait for their barrier.
 * Invariant: a subscriber that would miss a message, or whose node stays cut off, is disconnected.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { WatchEvent } from '@kvorum/client';
import { storedValueOf, transactionPartsOf } from '@kvorum/client/internal';
import { EVENT_NONCE_BYTES, hiddenKinds } from '@kvorum/common/internal';
import { Glob, matches } from '../../data/glob.ts';
import { ALL_MESSAGES, eventKeyOf, SHARD_MESSAGES } from '../../data/names.ts';
import { RETRY_MS_MAX } from '../../limits.ts';
import type { Protocol } from '../../resp/encode-reply.ts';
import { encodeReply } from '../../resp/encode-reply.ts';
import { fromBytes, toBytes } from '../../resp/reply.ts';
import { FollowedWatch } from './followed-watch.ts';
import type { KeyspaceEvent } from './keyspace-channels.ts';
import { KEYSPACE_PREFIX } from './keyspace-channels.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import { ignoreOutage } from '../cluster/own-cluster.ts';
import type { SubscriptionKind } from './sentinel-channels.ts';
import { resemblesEvent } from './sentinel-channels.ts';
import type { SubscriberCounts } from './subscriber-counts.ts';

/** An encoded message, and the subscription that it matches. */
export interface Message {
  readonly kind: SubscriptionKind;
  readonly name: string;
  readonly text: string;
}

export interface Subscriber {
  readonly protocol: Protocol;
  /** Whether all its subscriptions are Sentinel's. It then gets the node's events, and no client's imitation of one. */
  readonly isSentinelClient: boolean;
  /** The size of what it has not read. */
  readonly backlogBytes: number;
  /** Whether its token may read the key or channel. */
  mayRead(name: string): boolean;
  /** Sends the text at once. Returns false if the hub must wait until the client has read. */
  push(text: string): boolean;
  /** Like `push`, but not before the subscription's confirmation. */
  deliver(message: Message): boolean;
  evict(reason: 'stalled' | 'memory' | 'missed'): void;
}

/** Tells which subscribers of a channel get a message. */
type Audience = (subscriber: Subscriber) => boolean;

const EVERYONE: Audience = () => true;

interface Barrier {
  readonly number: number;
  readonly subscriber: Subscriber;
  readonly deadlineMs: number;
  readonly onReached: () => void;
}

/** The key of the barrier events. No message's nonce begins like its own. */
const BARRIER = eventKeyOf('!', '');
const NAME_START = hiddenKinds.event.length + EVENT_NONCE_BYTES;
/** The time that a subscriber that is behind gets to read half of its backlog. */
const RELIEF_MS = 250;
const RELIEF_CHECK_MS = 5;
/** The longest that a publisher waits for a watch that lags. */
const ECHO_MS_MAX = 100;
const LISTEN_MS_MAX = 1000;
export const SMALL_BACKLOG_BYTES = 256 * 1024;

export class MessageHub {
  readonly #cluster: OwnCluster;
  readonly #counts: SubscriberCounts;
  readonly #waitMs: number;
  readonly #sentinelName: string;
  readonly #onError: (error: unknown) => void;
  readonly #subscribed = {
    channel: new Map<string, Set<Subscriber>>(),
    pattern: new Map<string, Set<Subscriber>>(),
    shard: new Map<string, Set<Subscriber>>(),
  };
  readonly #globs = new Map<string, Glob>();
  /** The subscribers that have not left. */
  readonly #subscribers = new Set<Subscriber>();
  /** The subscribers that need the watch, but no barrier and no stored count. */
  readonly #listeners = new Set<Subscriber>();
  /** The keys of the messages that this node is publishing, with the callbacks for their arrival in the watch. */
  readonly #echoes = new Map<string, () => void>();
  #barriers: Barrier[] = [];
  #lastBarrier = 0;
  #writtenBarrier = 0;
  #watch: FollowedWatch | undefined;
  #isWriting = false;

  constructor(
    cluster: OwnCluster,
    counts: SubscriberCounts,
    waitMs: number,
    sentinelName: string,
    onError: (error: unknown) => void,
  ) {
    this.#cluster = cluster;
    this.#counts = counts;
    this.#waitMs = waitMs;
    this.#sentinelName = sentinelName;
    this.#onError = onError;
  }

  /** Starts the watch, unless it runs. */
  follow(): FollowedWatch {
    this.#watch ??= this.#openWatch();
    return this.#watch;
  }

  /** Ends the watch. To be called while the gateway has no connection. */
  unfollow(): void {
    this.#watch?.close();
    this.#watch = undefined;
  }

  /** Keeps the stored counts until the subscriber leaves. To be called before its first barrier. */
  enter(subscriber: Subscriber): void {
    this.#subscribers.add(subscriber);
  }

  /** Calls back between two messages, once the counts are stored. Evicts the subscriber if that takes too long. */
  atBarrier(subscriber: Subscriber, onReached: () => void): void {
    const deadlineMs = performance.now() + Math.max(RETRY_MS_MAX, this.#waitMs);
    this.#lastBarrier += 1;
    this.#barriers.push({ number: this.#lastBarrier, subscriber, deadlineMs, onReached });
    this.#write();
  }

  /**
   * Admits a Sentinel client, and writes nothing. Resolves when the watch runs, or after a moment:
   * the client must hear of a failover also while the partition of the messages is down.
   */
  async listen(subscriber: Subscriber): Promise<void> {
    this.#listeners.add(subscriber);
    await Promise.race([this.follow().ready.catch(ignoreOutage), delay(LISTEN_MS_MAX, undefined, { ref: false })]);
  }

  add(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    const subscribed = this.#subscribed[kind];
    subscribed.set(name, (subscribed.get(name) ?? new Set()).add(subscriber));
    if (kind === 'pattern' && !this.#globs.has(name)) this.#globs.set(name, new Glob(name));
  }

  has(subscriber: Subscriber, kind: SubscriptionKind, name: string): boolean {
    return this.#subscribed[kind].get(name)?.has(subscriber) === true;
  }

  remove(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    const subscribers = this.#subscribed[kind].get(name);
    if (subscribers?.delete(subscriber) !== true || subscribers.size > 0) return;
    this.#subscribed[kind].delete(name);
    if (kind === 'pattern') this.#globs.delete(name);
  }

  /** The number of channels or patterns that have a subscriber at this node. */
  countNames(kind: SubscriptionKind): number {
    return this.#subscribed[kind].size;
  }

  /** Forgets a subscriber, which must have removed all its subscriptions and counts. */
  leave(subscriber: Subscriber): void {
    this.#listeners.delete(subscriber);
    if (!this.#subscribers.delete(subscriber)) return;
    this.#barriers = this.#barriers.filter((barrier) => barrier.subscriber !== subscriber);
    this.#write();
  }

  /** Runs the commit of a message, and then waits until the watch has delivered that message too. */
  async publishing<Verdict extends { type: string }>(key: string, commit: () => Promise<Verdict>): Promise<Verdict> {
    const echo = new Promise<void>((resolve) => this.#echoes.set(key, resolve));
    try {
      const verdict = await commit();
      if (verdict.type === 'committed') await Promise.race([echo, delay(ECHO_MS_MAX, undefined, { ref: false })]);
      return verdict;
    } finally {
      this.#echoes.delete(key);
    }
  }

  /** Delivers a keyspace event to this node's subscribers that may read its key. */
  announce({ channel, message, name }: KeyspaceEvent): Promise<void> {
    return this.#broadcast(channel, message, (subscriber) => subscriber.mayRead(name));
  }

  tick(nowMs: number): void {
    for (const { subscriber, deadlineMs } of this.#barriers) if (nowMs > deadlineMs) subscriber.evict('missed');
    if (this.#watch?.isCutOff(nowMs, this.#waitMs)) this.#evictAll();
    if (this.#subscribers.size > 0 || this.#isWriting) return this.#write();
    this.#counts.release();
  }

  /** Stores the counts with a barrier, if either is due. After a failure, the next tick tries again. */
  #write(): void {
    const isDue = (): boolean => this.#writtenBarrier < (this.#barriers.at(-1)?.number ?? 0) || this.#counts.isStale;
    if (this.#isWriting || !isDue()) return;
    this.#isWriting = true;
    const writeAll = async (): Promise<void> => {
      do {
        await this.follow().ready;
        const number = this.#lastBarrier;
        await this.#counts.write({ key: BARRIER, value: `${this.#counts.id} ${number}` });
        this.#writtenBarrier = number;
      } while (isDue());
    };
    writeAll()
      .finally(() => (this.#isWriting = false))
      .catch(ignoreOutage)
      .catch(this.#onError);
  }

  #openWatch(): FollowedWatch {
    const onLost = (): void => {
      this.unfollow();
      this.#evictAll();
    };
    const onEvent = (event: WatchEvent): Promise<void> | undefined => {
      if (event.type === 'reset') onLost();
      // A message may have any bytes, also those of a link.
      return event.type === 'put' ? this.#onEvent(fromBytes(event.key), fromBytes(storedValueOf(event))) : undefined;
    };
    const watch = transactionPartsOf(this.#cluster.client).watchBeside(toBytes(ALL_MESSAGES), toBytes(BARRIER));
    return new FollowedWatch(watch, { onEvent, onLost, onError: this.#onError });
  }

  #all(): Set<Subscriber> {
    return new Set([...this.#subscribers, ...this.#listeners]);
  }

  #evictAll(): void {
    for (const subscriber of this.#all()) subscriber.evict('missed');
  }

  async #onEvent(key: string, value: string): Promise<void> {
    if (key === BARRIER) {
      const [id, number] = value.split(' ');
      while (id === this.#counts.id && (this.#barriers[0]?.number ?? Infinity) <= Number(number))
        this.#barriers.shift()?.onReached();
      return;
    }
    const channel = key.slice(NAME_START);
    if (key.startsWith(hiddenKinds.event)) await this.#broadcast(channel, value, this.#audienceOf(channel, value));
    else if (key.startsWith(SHARD_MESSAGES))
      await this.#deliver('shard', channel, ['smessage', channel, value], EVERYONE);
    this.#echoes.get(key)?.();
  }

  /** The audience of a message that a client has published. */
  #audienceOf(channel: string, value: string): Audience {
    // A token can subscribe here for the events of its keys, without a right to the channel.
    if (channel.startsWith(KEYSPACE_PREFIX)) return (subscriber) => subscriber.mayRead(channel);
    return resemblesEvent(channel, value, this.#sentinelName) ? (subscriber) => !subscriber.isSentinelClient : EVERYONE;
  }

  /** Delivers to the subscribers of the channel, and of the patterns that match it. */
  async #broadcast(channel: string, value: string, audience: Audience): Promise<void> {
    await this.#deliver('channel', channel, ['message', channel, value], audience);
    for (const [pattern, glob] of this.#globs) {
      const isMatch = matches(glob, channel);
      const subscribers = isMatch === false ? undefined : this.#subscribed.pattern.get(pattern);
      if (isMatch === true) await this.#deliver('pattern', pattern, ['pmessage', pattern, channel, value], audience);
      else for (const subscriber of subscribers ?? []) if (audience(subscriber)) subscriber.evict('missed');
    }
  }

  async #deliver(kind: SubscriptionKind, name: string, items: string[], audience: Audience): Promise<void> {
    const texts: string[] = [];
    for (const subscriber of this.#subscribed[kind].get(name) ?? []) {
      if (!audience(subscriber)) continue;
      const text = (texts[subscriber.protocol] ??= encodeReply({ type: 'push', items }, subscriber.protocol));
      if (!subscriber.deliver({ kind, name, text })) await this.#relieve(subscriber);
    }
  }

  /**
   * Gives the subscribers that are behind a moment to read, and evicts those that read nothing. `full` must read half
   * of its backlog.
   */
  async #relieve(full: Subscriber): Promise<void> {
    let behind = Array.from(this.#all(), (subscriber) => ({ subscriber, bytes: subscriber.backlogBytes }));
    for (let waitedMs = 0; ; waitedMs += RELIEF_CHECK_MS) {
      behind = behind.filter(
        ({ subscriber, bytes }) => subscriber.backlogBytes > Math.max(SMALL_BACKLOG_BYTES, bytes / 2),
      );
      if (behind.length === 0 || waitedMs >= RELIEF_MS) break;
      await delay(RELIEF_CHECK_MS);
    }
    for (const { subscriber, bytes } of behind)
      if (subscriber === full || subscriber.backlogBytes >= bytes) subscriber.evict('stalled');
  }
}
