/**
 * The gateway's part as a Redis Sentinel: tells clients which node to use, and announces changes to this node's own
 * subscribers. The node's directory makes the choice. Nothing here writes to the cluster.
 *
 * State: what was last announced, and the subscribers of the events.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Address } from '@kvorum/common';
import { formatAddress, isSameAddress, nodeName, parseAddress } from '@kvorum/common';
import { Glob } from '../data/glob.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import type { Subscriber } from './pubsub/message-hub.ts';
import type { KnownPort, OwnCluster } from './cluster/own-cluster.ts';
import type { SubscriptionKind } from './pubsub/sentinel-channels.ts';
import { sentinelSubscriptions } from './pubsub/sentinel-channels.ts';

export type Primary = Pick<KnownPort, 'address' | 'isUp'>;
export type Replica = Pick<KnownPort, 'address' | 'silentForMs'>;

const REPORT_AGE_MS_MAX = 250;
const PRIMARY_CONFIRMATION_MS_MAX = 500;
/** Longer than the directory keeps a silent node among the replicas. */
const REPLICAS_CONFIRMATION_MS_MAX = 2500;
const CONFIRMATION_CHECK_MS = 20;

export class Sentinel {
  readonly name: string;
  readonly #cluster: OwnCluster;
  readonly #subscriptions = sentinelSubscriptions.map((each) => ({ ...each, subscribers: new Set<Subscriber>() }));
  #announced: Address | undefined;
  /** Whether the announced primary has since been announced as down. */
  #isDown = false;
  #knownPorts: readonly KnownPort[] = [];
  #knownReplicas: readonly Replica[] = [];

  constructor(name: string, cluster: OwnCluster) {
    this.name = name;
    this.#cluster = cluster;
  }

  get others(): readonly KnownPort[] {
    return this.#cluster.directory?.others ?? [];
  }

  /** A spare serves every key too. It lists only itself, because it could not announce that a member has failed. */
  get replicas(): readonly Replica[] {
    const { directory } = this.#cluster;
    if (directory?.isMember === false) return [{ address: directory.ownAddress, silentForMs: 0 }];
    return directory?.replicas ?? [];
  }

  get isReplica(): boolean {
    const { directory } = this.#cluster;
    return directory !== undefined && (directory.isReplica || !directory.isMember);
  }

  /** A member answers from memory. A spare or a removed node has no peers, so it passes on a member's answer. */
  async primary(): Promise<Primary | undefined> {
    const { directory, layout } = this.#cluster;
    if (directory?.isMember !== false) return directory?.primary;
    const answers = (layout?.nodes ?? []).map(async (member) => {
      const { redisPrimary } = await this.#cluster.statusOf(member, REPORT_AGE_MS_MAX);
      const address = typeof redisPrimary === 'string' ? parseAddress(redisPrimary) : undefined;
      if (address === undefined) throw new Error('the member names no primary');
      return { address, isUp: true };
    });
    return Promise.any(answers).catch(() => undefined);
  }

  /**
   * Like `primary`, but first waits for the primary's next heartbeat. A client can notice a crash before this node
   * does, and node-redis never stops dialing an address that it was given.
   */
  async confirmedPrimary(): Promise<Primary | undefined> {
    await awaitHeartbeats(() => [this.#cluster.directory?.primary], PRIMARY_CONFIRMATION_MS_MAX);
    return this.primary();
  }

  /** Like `confirmedPrimary`, for the replicas. While node-redis dials one, all its commands wait. */
  async confirmedReplicas(): Promise<readonly Replica[]> {
    await awaitHeartbeats(() => this.replicas, REPLICAS_CONFIRMATION_MS_MAX);
    return this.replicas;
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
    const knownReplicas = this.#knownReplicas;
    // An event can evict a subscriber, which updates the directory again.
    this.#announced = current ?? former;
    this.#isDown = current === undefined;
    this.#knownPorts = this.others;
    this.#knownReplicas = this.replicas;
    if (former === undefined) return;
    if (current === undefined || !isSameAddress(former, current)) {
      // The patterns of node-redis miss +switch-master.
      if (!wasDown) this.#announce('+sdown', `master ${this.name} ${wordsOf(former)}`);
      if (current !== undefined)
        this.#announce('+switch-master', `${this.name} ${wordsOf(former)} ${wordsOf(current)}`);
    } else if (wasDown) this.#announce('-sdown', `master ${this.name} ${wordsOf(current)}`);
    const master = `${this.name} ${wordsOf(current ?? former)}`;
    for (const { node, address } of without(this.#knownPorts, known))
      this.#announce('+sentinel', `sentinel ${nodeName(node)} ${wordsOf(address)} @ ${master}`);
    // A node that names no primary cannot judge the replicas.
    if (current === undefined) return;
    const announceReplica = (channel: string, { address }: Replica): void =>
      this.#announce(channel, `slave ${formatAddress(address)} ${wordsOf(address)} @ ${master}`);
    for (const port of without(knownReplicas, [...this.#knownReplicas, { address: current }]))
      announceReplica('+sdown', port);
    for (const port of without(this.#knownReplicas, knownReplicas)) announceReplica('+slave', port);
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

/** Resolves once each of the ports has been heard anew or is no longer among them, or after `waitMsMax`. */
async function awaitHeartbeats(ports: () => readonly (Replica | undefined)[], waitMsMax: number): Promise<void> {
  for (let waitedMs = 0; waitedMs < waitMsMax; waitedMs += CONFIRMATION_CHECK_MS) {
    if (ports().every((port) => (port?.silentForMs ?? 0) <= waitedMs / 2)) return;
    await delay(CONFIRMATION_CHECK_MS);
  }
}

function without<Port extends Replica>(ports: readonly Port[], others: readonly Pick<Port, 'address'>[]): Port[] {
  return ports.filter(({ address }) => !others.some((other) => isSameAddress(other.address, address)));
}

function wordsOf({ host, port }: Address): string {
  return `${host} ${port}`;
}
