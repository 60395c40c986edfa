/**
 * Makes the keyspace event `expired` for this node's subscribers. Each gateway follows the cluster's expiry feed
 * itself, so an event costs no write and reaches a subscriber once.
 *
 * State: the subscribers that can get events, a watch of the setting while there are any, and a watch of the feed while
 * the setting also enables events. Invariant: a subscriber that would miss an event is disconnected.
 */
import type { WatchEvent } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import { KEYSPACE_EVENTS_KEY } from '@kvorum/common/internal';
import { fromBytes } from '../../resp/reply.ts';
import type { EventSetting } from './event-setting.ts';
import { decodeEventSetting, enablesEvents } from './event-setting.ts';
import { FollowedWatch } from './followed-watch.ts';
import { eventsOf } from './keyspace-channels.ts';
import type { MessageHub, Subscriber } from './message-hub.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import { ignoreOutage } from '../cluster/own-cluster.ts';

export class ExpiryEvents {
  readonly #cluster: OwnCluster;
  readonly #hub: MessageHub;
  readonly #waitMs: number;
  readonly #onError: (error: unknown) => void;
  readonly #subscribers = new Set<Subscriber>();
  /** The subscribers that wait for the watches to start. */
  readonly #joining = new Map<Subscriber, () => void>();
  #setting: FollowedWatch | undefined;
  #feed: FollowedWatch | undefined;
  #flags = '';
  /** Whether the setting is known, and the feed has started if the setting needs it. */
  #isReady = false;

  constructor(cluster: OwnCluster, hub: MessageHub, waitMs: number, onError: (error: unknown) => void) {
    this.#cluster = cluster;
    this.#hub = hub;
    this.#waitMs = waitMs;
    this.#onError = onError;
  }

  /** Calls back once every later event will reach the hub, unless the subscriber leaves first. */
  join(subscriber: Subscriber, onReady: () => void): void {
    this.#setting ??= this.#followSetting();
    this.#subscribers.add(subscriber);
    if (this.#isReady) onReady();
    else this.#joining.set(subscriber, onReady);
  }

  leave(subscriber: Subscriber): void {
    this.#joining.delete(subscriber);
    if (!this.#subscribers.delete(subscriber) || this.#subscribers.size > 0) return;
    this.#setting?.close();
    this.#setting = undefined;
    this.#closeFeed();
    this.#isReady = false;
  }

  tick(nowMs: number): void {
    if (this.#setting?.isCutOff(nowMs, this.#waitMs) || this.#feed?.isCutOff(nowMs, this.#waitMs)) this.#evictAll();
  }

  #followSetting(): FollowedWatch {
    let loadedFlags = '';
    const onEvent = (event: WatchEvent): void => {
      if (event.type === 'reset') loadedFlags = '';
      else if (event.type === 'synced') this.#apply({ flags: loadedFlags });
      else if (event.type === 'put') {
        const setting = decodeEventSetting(event.text);
        loadedFlags = setting.flags;
        // Only a change has a recent cursor.
        if (!event.isState) this.#apply(setting);
      }
    };
    const watch = this.#cluster.client.watch({ key: KEYSPACE_EVENTS_KEY, start: 'state' });
    return new FollowedWatch(watch, { onEvent, onLost: () => this.#evictAll(), onError: this.#onError });
  }

  #apply({ flags, cursor }: EventSetting): void {
    this.#flags = flags;
    if (enablesEvents(flags)) this.#feed ??= this.#followFeed(cursor);
    else {
      this.#closeFeed();
      this.#onReady();
    }
  }

  #followFeed(from: string | undefined): FollowedWatch {
    const onEvent = async (event: WatchEvent): Promise<void> => {
      if (event.type === 'reset') this.#evictAll();
      if (event.type !== 'expired') return;
      for (const each of eventsOf(fromBytes(event.key), this.#flags)) await this.#hub.announce(each);
    };
    const watch = transactionPartsOf(this.#cluster.client).watchExpiries({ from });
    const feed = new FollowedWatch(watch, { onEvent, onLost: () => this.#evictAll(), onError: this.#onError });
    this.#isReady = false;
    feed.ready
      .then(() => {
        if (this.#feed === feed) this.#onReady();
      }, ignoreOutage)
      .catch(this.#onError);
    return feed;
  }

  #closeFeed(): void {
    this.#feed?.close();
    this.#feed = undefined;
  }

  #onReady(): void {
    this.#isReady = true;
    for (const onReady of this.#joining.values()) onReady();
    this.#joining.clear();
  }

  /** An evicted subscriber leaves, so this also closes the watches. */
  #evictAll(): void {
    for (const subscriber of this.#subscribers) subscriber.evict('missed');
  }
}
