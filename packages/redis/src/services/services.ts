/** What the gateways of a cluster share through hidden keys, and the background work for it. */
import type { Settings } from '@kvorum/common';
import { BlockedClients } from './blocked-clients.ts';
import { Cursors } from './cursors.ts';
import { KeptPrefixes } from './kept-prefixes.ts';
import { KeyCounts } from './key-counts.ts';
import { MessageHub } from './message-hub.ts';
import { OrphanedJobs } from './orphaned-jobs.ts';
import type { GatewayNode } from './own-cluster.ts';
import { OwnCluster } from './own-cluster.ts';
import { OwnerlessPages } from './ownerless-pages.ts';
import { Scripts } from './scripts.ts';
import { SubscriberCounts } from './subscriber-counts.ts';
import { Sweeper } from './sweeper.ts';
import { UnlinkedPages } from './unlinked-pages.ts';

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
  readonly hub: MessageHub;
  readonly blocked: BlockedClients;
  readonly sweeper: Sweeper;
  readonly #unlinked: UnlinkedPages;
  readonly #ownerless: OwnerlessPages;
  readonly #onError: (error: unknown) => void;

  constructor(node: GatewayNode, { limits, timings }: Settings, onError: (error: unknown) => void) {
    const { redisCacheBytes } = limits;
    const cursorBytes = Math.ceil(redisCacheBytes * CURSOR_SHARE);
    this.cluster = new OwnCluster(node);
    this.cursors = new Cursors(this.cluster, cursorBytes);
    this.keptPrefixes = new KeptPrefixes(this.cluster);
    this.keyCounts = new KeyCounts(this.cluster);
    this.orphans = new OrphanedJobs(this.cluster);
    this.scripts = new Scripts(this.cluster, redisCacheBytes - cursorBytes);
    this.subscribers = new SubscriberCounts(this.cluster);
    this.hub = new MessageHub(this.cluster, this.subscribers, timings.redisWaitMs, onError);
    this.blocked = new BlockedClients(this.cluster, timings.redisWaitMs);
    this.#onError = onError;
    this.sweeper = new Sweeper(this.cluster, onError);
    this.#unlinked = new UnlinkedPages(this.cluster, onError);
    this.#ownerless = new OwnerlessPages(this.cluster, onError);
  }

  /** Starts the background work that is due. To be called once a second. */
  tick(): void {
    const nowMs = performance.now();
    this.hub.tick(nowMs);
    this.blocked.tick(nowMs);
    this.sweeper.tick();
    this.#unlinked.tick();
    this.#ownerless.tick();
    this.keyCounts.tick(nowMs).catch(this.#onError);
    this.scripts.storeLate().catch(this.#onError);
  }

  close(): Promise<void> {
    return this.cluster.close(CLOSE_MS);
  }
}
