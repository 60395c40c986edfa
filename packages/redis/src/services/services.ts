/** What the gateways of a cluster share through hidden keys, and the background work for it. */
import type { Settings } from '@kvorum/common';
import { SENTINEL_NAME_DEFAULT } from '@kvorum/common/internal';
import { BlockedClients } from './blocked-clients.ts';
import { CollectorChoice } from './page-collection/collector-choice.ts';
import { Cursors } from './cursors.ts';
import { ExpiryEvents } from './pubsub/expiry-events.ts';
import { KeptPrefixes } from './kept-prefixes.ts';
import { KeyCounts } from './key-counts.ts';
import { MessageHub } from './pubsub/message-hub.ts';
import { OrphanedJobs } from './orphaned-jobs.ts';
import type { GatewayNode } from './cluster/own-cluster.ts';
import { ignoreOutage, OwnCluster } from './cluster/own-cluster.ts';
import { OwnerlessPages } from './page-collection/ownerless-pages.ts';
import { PageCollector } from './page-collection/page-collector.ts';
import { RetainedPages } from './page-collection/retained-pages.ts';
import { Revisions } from './cluster/revisions.ts';
import { Scripts } from './scripts.ts';
import { Sentinel } from './sentinel.ts';
import { SubscriberCounts } from './pubsub/subscriber-counts.ts';
import { Sweeper } from './page-collection/sweeper.ts';
import { UnlinkedPages } from './page-collection/unlinked-pages.ts';

/** The cursors' share of `redisCacheBytes`. The scripts have the rest. */
const CURSOR_SHARE = 1 / 5;
/** How long closing may take: enough to revoke the lease of the subscriber counts. */
const CLOSE_MS = 200;

export class Services {
  readonly cluster: OwnCluster;
  readonly cursors: Cursors;
  readonly keptPrefixes: KeptPrefixes;
  readonly keyCounts: KeyCounts;
  readonly orphans: OrphanedJobs;
  readonly scripts: Scripts;
  readonly subscribers: SubscriberCounts;
  readonly sentinel: Sentinel;
  readonly hub: MessageHub;
  readonly expiries: ExpiryEvents;
  readonly blocked: BlockedClients;
  readonly #collectors: readonly PageCollector[];
  readonly #onError: (error: unknown) => void;

  constructor(
    node: GatewayNode,
    { limits, timings }: Settings,
    onError: (error: unknown) => void,
    sentinelName = SENTINEL_NAME_DEFAULT,
  ) {
    const { redisCacheBytes } = limits;
    const cursorBytes = Math.ceil(redisCacheBytes * CURSOR_SHARE);
    this.cluster = new OwnCluster(node);
    this.cursors = new Cursors(this.cluster, cursorBytes);
    this.keptPrefixes = new KeptPrefixes(this.cluster);
    const revisions = new Revisions(this.cluster);
    this.keyCounts = new KeyCounts(this.cluster, revisions);
    this.orphans = new OrphanedJobs(this.cluster);
    this.scripts = new Scripts(this.cluster, redisCacheBytes - cursorBytes);
    this.subscribers = new SubscriberCounts(this.cluster);
    this.sentinel = new Sentinel(sentinelName, this.cluster);
    this.hub = new MessageHub(this.cluster, this.subscribers, timings.redisWaitMs, sentinelName, onError);
    this.expiries = new ExpiryEvents(this.cluster, this.hub, timings.redisWaitMs, onError);
    this.blocked = new BlockedClients(this.cluster, timings.redisWaitMs);
    this.#onError = onError;
    const choice = new CollectorChoice(this.cluster);
    const dependencies = { cluster: this.cluster, revisions, choice, onError };
    const sources = [
      new UnlinkedPages(this.cluster, revisions),
      new Sweeper(this.cluster, revisions),
      new RetainedPages(this.cluster, revisions),
      new OwnerlessPages(this.cluster),
    ];
    this.#collectors = sources.map((source) => new PageCollector(source, dependencies));
  }

  /** Runs the background work that is due. To be called once a second, also while earlier calls are running. */
  async tick(): Promise<void> {
    const nowMs = performance.now();
    this.hub.tick(nowMs);
    this.expiries.tick(nowMs);
    this.blocked.tick(nowMs);
    const passes = this.#collectors.map((collector) => collector.tick().catch(ignoreOutage));
    const work = [...passes, this.scripts.storeLate(), this.keyCounts.tick(nowMs)];
    await Promise.all(work.map((each) => each.catch(this.#onError)));
  }

  close(): Promise<void> {
    return this.cluster.close(CLOSE_MS);
  }
}
