/**
 * The cluster snapshots of this node's clients. A snapshot is a stream that stays open while the client reads, and this
 * node forwards each read to the pin of its group. At a limit, the largest holder yields its newest snapshot, which has
 * the least work to lose.
 *
 * A resumable snapshot whose connection is lost is _detached_: it stays open until it expires as idle, and the same
 * principal may resume it on another connection. It counts against the limits, and is the first to yield.
 *
 * State: the requests that wait, the barrier in flight, and the open snapshots. Invariants: a request gets a barrier
 * that began after it arrived, and shares it with all that waited; the pins of a barrier are dropped when its last
 * client has gone, is idle, or has read for too long.
 */
import type { CancelTimer, NodeId, RequestBody } from '@kvorum/common';
import { METADATA_PROTOCOL, nodeName } from '@kvorum/common';
import { hasPhrase, Holdings, splitsOf } from '@kvorum/common/internal';
import type { Waiter } from '../../replication/group-replica.ts';
import type { Refused } from '../../messages/replies.ts';
import { refusal, wrongGroup } from '../../messages/replies.ts';
import type { ClientLink, Responder } from '../../requests/client-endpoint.ts';
import { Barrier } from './barrier.ts';
import type { PinMessage } from '../../messages/pin-protocol.ts';
import { Pins } from './pins.ts';
import type { SnapshotHost, SnapshotRead } from './snapshot-host.ts';
import { expired, RENEWAL_ROUNDS, REST_FACTOR, snapshotHostOf } from './snapshot-host.ts';
import type { FeatureHost } from '../feature-host.ts';

type SnapshotRequest = Extract<RequestBody, { type: 'snapshot' }>;

interface Client {
  link: ClientLink;
  responder: Responder;
  readonly isResumable: boolean;
  readonly mayPauseLong: boolean;
  readonly splits: number;
}

interface Snapshot extends Client {
  readonly id: number;
  readonly barrier: Barrier;
  readonly endsAtMs: number;
  /**
   * The client's credit at the last heartbeat round. A client that is busy processing shows that it is alive by
   * granting more.
   */
  credit: number;
  idleRounds: number;
}

export class ClusterSnapshots {
  /** @internal */
  readonly pins: Pins;
  readonly #host: SnapshotHost;
  #waiting: Client[] = [];
  #running: { readonly barrier: Barrier; readonly clients: readonly Client[] } | undefined;
  /** Set while the leaders rest from the last barrier. */
  #cancelRest: CancelTimer | undefined;
  readonly #open = new Map<number, Snapshot>();
  /** The number of open snapshots that read the pins of each barrier. */
  readonly #readers = new Map<Barrier, number>();
  readonly #streams = new Holdings<Snapshot>();
  #rounds = 0;
  #isStopped = false;

  constructor(host: FeatureHost) {
    this.#host = snapshotHostOf(host, this);
    this.pins = new Pins(this.#host);
  }

  get viewNames(): string[] {
    return this.pins.names;
  }

  /** Pushes the snapshot's id, or replies with the reason why there is none. */
  open(responder: Responder, link: ClientLink, { resumable, splits = 0 }: SnapshotRequest, hasPrefixes: boolean): void {
    const layout = this.#host.layout();
    const other = layout.groups.find(({ protocol }) => protocol !== METADATA_PROTOCOL);
    if (responder.credit === 0)
      return responder.reply(refusal('bad-request', 'a snapshot is a stream and needs initial credit'));
    if (resumable?.resumes !== undefined)
      return this.#resume(resumable.resumes.coordinator, resumable.resumes.id, responder, link);
    if (other !== undefined) {
      const message = `a snapshot of the cluster needs ${METADATA_PROTOCOL}, but group ${other.id} runs ${other.protocol}`;
      return responder.reply(refusal('unsupported', message));
    }
    // Any number of snapshots can share the pins of one barrier, but each is a stream like a watch.
    const { watchesPerNodeMax } = this.#host.settings.limits;
    const streams = this.#open.size + this.#waiting.length + (this.#running?.clients.length ?? 0);
    if (
      streams >= watchesPerNodeMax &&
      !this.#evictDetached() &&
      !this.#evict([...this.#streams.yielding(link.usage.holder)].slice(-1))
    )
      return responder.reply(refusal('busy', `this node has ${streams} open snapshots; close some, or retry later`));
    // A token with prefixes cannot take a backup, and must not hold up other tenants for longer.
    const mayPauseLong = resumable?.mayPauseLong === true && !hasPrefixes;
    this.#waiting.push({ responder, link, isResumable: resumable !== undefined, mayPauseLong, splits });
    this.#startBarrier();
  }

  /** Forwards a read to the pin of its group. The request has been validated and authorized. */
  read(request: SnapshotRead, waiter: Waiter, link: ClientLink): void {
    const snapshot = this.#open.get(request.snapshot ?? 0);
    if (snapshot?.link !== link) return waiter.reply(expired('it is not open on this connection'));
    if ((request.splits ?? 0) !== snapshot.splits)
      return waiter.reply(refusal('bad-request', `the snapshot was taken after ${snapshot.splits} splits`));
    const node = snapshot.barrier.leaders.get(request.group) ?? 0;
    if (!this.#host.layout().nodes.some(({ id }) => id === node))
      return waiter.reply(expired(`${nodeName(node)} has left the cluster`));
    snapshot.idleRounds = 0;
    const read = { ...request, snapshot: snapshot.barrier.pins.get(node) ?? 0 };
    this.#host.readPin(node, read, waiter);
  }

  onMessage(from: NodeId, message: PinMessage): void {
    if (this.#isStopped) return;
    if (message.step !== 'pinned' && message.step !== 'confirmed' && message.step !== 'refused')
      this.pins.onRequest(from, message);
    else if (message.barrier === this.#running?.barrier.id) this.#running.barrier.onReply(from, message);
    else if (message.step === 'pinned' && ![...this.#readers.keys()].some(({ pins }) => pins.get(from) === message.pin))
      this.#host.send(from, { step: 'drop', pin: message.pin });
  }

  onHeartbeatRound(): void {
    const { clock, settings } = this.#host;
    this.pins.onHeartbeatRound();
    this.#running?.barrier.onHeartbeatRound();
    for (const snapshot of this.#open.values()) {
      const { credit } = snapshot.responder;
      snapshot.idleRounds = credit === snapshot.credit ? snapshot.idleRounds + 1 : 0;
      snapshot.credit = credit;
      if (snapshot.idleRounds > settings.timings.exportIdleRoundsMax)
        this.#close(snapshot, 'the client stopped reading');
      else if (clock.monotonicMs() >= snapshot.endsAtMs) this.#close(snapshot, 'it has reached its maximum lifetime');
    }
    this.#rounds += 1;
    if (this.#rounds % RENEWAL_ROUNDS === 0) for (const barrier of this.#readers.keys()) barrier.tellPins('renew');
  }

  /** Tells the clients, whose connections may outlive the replicas. The pins on other nodes time out. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelRest?.();
    this.#running?.barrier.stop();
    this.pins.stop();
    const why = `${nodeName(this.#host.self)} closed its replicas`;
    for (const { responder } of [...this.#waiting, ...(this.#running?.clients ?? [])])
      responder.reply(refusal('unavailable', why));
    for (const { responder } of this.#open.values()) responder.reply(expired(why));
    this.#open.clear();
  }

  #startBarrier(): void {
    if (this.#running !== undefined || this.#cancelRest !== undefined) return;
    const layout = this.#host.layout();
    const clients: Client[] = [];
    for (const client of this.#waiting.splice(0).filter(({ responder }) => !responder.isAbandoned())) {
      if (client.splits === splitsOf(layout)) clients.push(client);
      else if (client.splits < splitsOf(layout))
        client.responder.reply(wrongGroup(layout, 'the partitions were split'));
      else
        client.responder.reply(refusal('unavailable', `${nodeName(this.#host.self)} has not heard of the split yet`));
    }
    if (clients.length === 0) return;
    const isLong = clients.some(({ mayPauseLong }) => mayPauseLong);
    const barrier: Barrier = new Barrier(this.#host, isLong, (refused) =>
      this.#onBarrierEnd(barrier, clients, refused),
    );
    this.#running = { barrier, clients };
    barrier.start();
  }

  #onBarrierEnd(barrier: Barrier, clients: readonly Client[], refused: Refused | undefined): void {
    this.#running = undefined;
    this.#cancelRest = this.#host.clock.setTimer(Math.ceil(REST_FACTOR * barrier.pauseMs), () => {
      this.#cancelRest = undefined;
      this.#startBarrier();
    });
    const lacksRoom = refused !== undefined && hasPhrase(refused.message, 'open-snapshots');
    if (lacksRoom && (this.#evictDetached() || this.#evict(this.#yieldingPinsTo(clients)))) {
      this.#waiting = [...clients, ...this.#waiting];
      return;
    }
    if (refused !== undefined) return clients.forEach(({ responder }) => responder.reply(refused));
    this.#readers.set(barrier, clients.length);
    const endsAtMs = this.#host.clock.monotonicMs() + this.#host.settings.timings.snapshotLifetimeMsMax;
    for (const client of clients) {
      const snapshot = { ...client, id: this.#host.nextId(), barrier, endsAtMs, credit: 0, idleRounds: 0 };
      this.#open.set(snapshot.id, snapshot);
      if (client.responder.isAbandoned()) this.#close(snapshot, 'the client has released it');
      else this.#attach(snapshot);
    }
  }

  #attach(snapshot: Snapshot): void {
    const { id, link, responder } = snapshot;
    this.#streams.set(snapshot, link.usage.holder);
    responder.onCredit(() => {
      if (snapshot.responder !== responder || !responder.isAbandoned()) return;
      if (!snapshot.isResumable || !link.isClosed) this.#close(snapshot, 'the client has released it');
    });
    responder.push({ type: 'snapshot', id });
  }

  /** The old connection may still look open, if only the client has noticed its loss. */
  #resume(coordinator: NodeId, id: number, responder: Responder, link: ClientLink): void {
    if (coordinator !== this.#host.self) return responder.reply(this.#fateAt(coordinator, id));
    const snapshot = this.#open.get(id);
    if (snapshot?.isResumable !== true || snapshot.link.principal !== link.principal)
      return responder.reply(expired(`its connection was lost, and ${nodeName(coordinator)} no longer has it`));
    snapshot.responder.reply(expired('it was resumed on another connection'));
    this.#streams.delete(snapshot);
    snapshot.link = link;
    snapshot.responder = responder;
    snapshot.idleRounds = 0;
    this.#attach(snapshot);
  }

  /** Tells a client that cannot reach its coordinator whether waiting for it can help. */
  #fateAt(coordinator: NodeId, id: number): Refused {
    const name = nodeName(coordinator);
    if (!this.#host.layout().nodes.some((node) => node.id === coordinator))
      return expired(`${name} has left the cluster`);
    if (this.#host.heartbeats.hasEnded(coordinator) || this.#host.hasRestarted(coordinator, id))
      return expired(`${name} has stopped`);
    return refusal('unavailable', `the client cannot reach ${name}, which holds the snapshot`);
  }

  /** Closes the newest detached snapshot. Returns whether there was any. */
  #evictDetached(): boolean {
    const snapshot = [...this.#open.values()].findLast(({ link }) => link.isClosed);
    if (snapshot !== undefined) this.#close(snapshot, 'its connection was lost');
    return snapshot !== undefined;
  }

  /** Returns the snapshots of one barrier whose readers all hold more barriers than one of the clients. */
  #yieldingPinsTo(clients: readonly Client[]): Snapshot[] {
    const open = [...this.#open.values()];
    const holdings = new Map(open.map((each) => [[each.barrier.id, ...each.link.usage.holder].join(), each]));
    const shares = Holdings.of(holdings.values(), ({ link }) => [link.usage.holder, 1]);
    for (const holder of new Set(clients.map(({ link }) => link.usage.holder)))
      for (const { barrier } of [...shares.yielding(holder)].reverse()) {
        const readers = open.filter((each) => each.barrier === barrier);
        if (readers.every(({ link }) => shares.holdsMore(link.usage.holder, holder))) return readers;
      }
    return [];
  }

  /** Returns whether there was any. */
  #evict(snapshots: readonly Snapshot[]): boolean {
    for (const snapshot of snapshots) {
      snapshot.link.usage.onRefused('reads');
      this.#close(snapshot, 'this client held more than its share of the open snapshots');
    }
    return snapshots.length > 0;
  }

  #close(snapshot: Snapshot, why: string): void {
    const { id, barrier, responder } = snapshot;
    if (!this.#open.delete(id)) return;
    this.#streams.delete(snapshot);
    responder.reply(expired(why));
    const readers = (this.#readers.get(barrier) ?? 0) - 1;
    if (readers > 0) {
      this.#readers.set(barrier, readers);
      return;
    }
    this.#readers.delete(barrier);
    barrier.tellPins('drop');
  }
}
