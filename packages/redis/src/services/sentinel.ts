/**
 * The gateway's part as a Redis Sentinel: tells clients which node to use, and announces changes to this node's own
 * subscribers. The node's directory makes the choice. Nothing here writes to the cluster.
 *
 * State: what was last announced, and the subscribers of the events.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Address } from '@kvorum/common';
import { isSameAddress, nodeName } from '@kvorum/common';
import { Glob } from '../data/glob.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import type { MemberReports } from './member-reports.ts';
import type { Subscriber } from './message-hub.ts';
import type { KnownPort, OwnCluster } from './own-cluster.ts';
import type { SubscriptionKind } from './sentinel-channels.ts';
import { sentinelSubscriptions } from './sentinel-channels.ts';

export type Primary = Pick<KnownPort, 'address' | 'isUp'>;

const REPORT_AGE_MS_MAX = 250;
const CONFIRMATION_MS_MAX = 500;
const CONFIRMATION_CHECK_MS = 20;

export class Sentinel {
  readonly name: string;
  readonly #cluster: OwnCluster;
  readonly #reports: MemberReports;
  readonly #subscriptions = sentinelSubscriptions.map((each) => ({ ...each, subscribers: new Set<Subscriber>() }));
  #announced: Address | undefined;
  /** Whether the announced primary has since been announced as down. */
  #isDown = false;
  #knownPorts: readonly KnownPort[] = [];

  constructor(name: string, cluster: OwnCluster, reports: MemberReports) {
    this.name = name;
    this.#cluster = cluster;
    this.#reports = reports;
  }

  get others(): readonly KnownPort[] {
    return this.#cluster.directory?.others ?? [];
  }

  /** A member answers from memory. A spare or a removed node has no peers, so it passes on a member's answer. */
  async primary(): Promise<Primary | undefined> {
    const { directory, layout } = this.#cluster;
    if (directory?.isMember !== false) return directory?.primary;
    const answers = (layout?.nodes ?? []).map(async (member) => {
      const { redisPrimary } = await this.#reports.of(member, REPORT_AGE_MS_MAX);
      if (redisPrimary === undefined) throw new Error('the member names no primary');
      return { address: redisPrimary, isUp: true };
    });
    return Promise.any(answers).catch(() => undefined);
  }

  /**
   * Like `primary`, but first waits for the primary's next heartbeat. A client can notice a crash before this node
   * does, and node-redis never stops dialing an address that it was given.
   */
  async confirmedPrimary(): Promise<Primary | undefined> {
    for (let waitedMs = 0; waitedMs < CONFIRMATION_MS_MAX; waitedMs += CONFIRMATION_CHECK_MS) {
      if ((this.#cluster.directory?.primary?.silentForMs ?? 0) <= waitedMs / 2) break;
      await delay(CONFIRMATION_CHECK_MS);
    }
    return this.primary();
  }

  /** Does nothing unless the subscription is one of Sentinel's. */
  add(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    this.#subscribersOf(kind, name)?.add(subscriber);
  }

  remove(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    this.#subscribersOf(kind, name)?.delete(subscriber);
  }

  /** Announces what has changed in the directory. */
  update(): void {
    const former = this.#announced;
    const wasDown = this.#isDown;
    const current = this.#cluster.directory?.primary?.address;
    const known = this.#knownPorts;
    // An event can evict a subscriber, which updates the directory again.
    this.#announced = current ?? former;
    this.#isDown = current === undefined;
    this.#knownPorts = this.others;
    if (former === undefined) return;
    if (current === undefined || !isSameAddress(former, current)) {
      // The patterns of node-redis miss +switch-master.
      if (!wasDown) this.#announce('+sdown', `master ${this.name} ${wordsOf(former)}`);
      if (current !== undefined)
        this.#announce('+switch-master', `${this.name} ${wordsOf(former)} ${wordsOf(current)}`);
    } else if (wasDown) this.#announce('-sdown', `master ${this.name} ${wordsOf(current)}`);
    for (const { node, address } of this.#knownPorts) {
      if (known.some((port) => isSameAddress(port.address, address))) continue;
      const master = `${this.name} ${wordsOf(current ?? former)}`;
      this.#announce('+sentinel', `sentinel ${nodeName(node)} ${wordsOf(address)} @ ${master}`);
    }
  }

  #subscribersOf(kind: SubscriptionKind, name: string): Set<Subscriber> | undefined {
    return this.#subscriptions.find((each) => each.kind === kind && each.name === name)?.subscribers;
  }

  #announce(channel: string, message: string): void {
    for (const { kind, name, subscribers } of this.#subscriptions) {
      if (!new Glob(name).matches(channel)) continue;
      const items = kind === 'channel' ? ['message', channel, message] : ['pmessage', name, channel, message];
      for (const subscriber of subscribers)
        if (subscriber.isSentinelClient) subscriber.push(encodeReply({ type: 'push', items }, subscriber.protocol));
    }
  }
}

function wordsOf({ host, port }: Address): string {
  return `${host} ${port}`;
}
