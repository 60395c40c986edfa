/**
 * The leaders' side of a cluster snapshot. A pin holds the state of the groups that this node led during one barrier.
 *
 * 1. On `pause`, each leader stops deciding. Once it has applied what is decided, its state is pinned.
 * 2. `confirm` is sent after all groups of the cluster were pinned. The pin is void if a leader has decided more by
 *    then.
 * 3. The leaders then resume, and each confirms with a quorum that its ballot still holds. So no other leader had
 *    decided anything when `confirm` was sent.
 *
 * No rule depends on a clock: a pause that times out only lets a leader decide more. Invariants: only a confirmed pin
 * is read; a pin that is not renewed, or whose coordinator has restarted, is dropped.
 *
 * A quorum may have accepted entries beyond a pin. But followers learn decisions only from the leader, so no client has
 * seen those entries. A new leader's pin includes the whole log that it has adopted.
 */
import type { ErrorCode, GroupId, GroupReply, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { mark } from '../../support/marks.ts';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import { Prefetcher } from '../../storage/prefetcher.ts';
import type { PauseRequest, PinnedCommit, PinRequest } from '../../messages/pin-protocol.ts';
import { PinReads } from './pin-reads.ts';
import { PinnedGroup } from './pinned-group.ts';
import type { SnapshotHost, SnapshotRead } from './snapshot-host.ts';
import { expired, OPEN_SNAPSHOTS, RENEWAL_ROUNDS } from './snapshot-host.ts';
import { WritePause } from './write-pause.ts';

interface Part {
  readonly replica: GroupReplica;
  readonly readIndex: number | undefined;
  readonly ballot: number;
  /** Identifies the group's configuration, because each configuration has ballots of its own. */
  readonly startIndex: number | undefined;
  view?: PinnedGroup | undefined;
}

interface Pin {
  readonly id: number;
  readonly coordinator: NodeId;
  readonly barrier: number;
  readonly request: PauseRequest;
  readonly parts: ReadonlyMap<GroupId, Part>;
  phase: 'draining' | 'pinned' | 'confirming' | 'confirmed';
  ageRounds: number;
  idleRounds: number;
}

/** A pin without renewals is kept for as long as it was in use, but at least for this long. */
const IDLE_ROUNDS_MIN = 10 * RENEWAL_ROUNDS;
/** The size up to which a pin is never refused for memory, so that a retry can succeed once the groups have flushed. */
const SMALL_PIN_BYTES = 128 * 1024;

export class Pins {
  readonly #host: SnapshotHost;
  readonly #pause: WritePause;
  readonly #reads: PinReads;
  readonly #lost: GroupReply;
  readonly #pins = new Map<number, Pin>();
  readonly #draining = new Set<Pin>();

  constructor(host: SnapshotHost) {
    this.#host = host;
    this.#reads = new PinReads(host);
    this.#lost = expired(`${nodeName(host.self)} has restarted, or has lost contact with the coordinator`);
    this.#pause = new WritePause(host, host.metrics.histogram('snapshot_pause_seconds'), () => {
      for (const pin of this.#draining) this.#refuse(pin, 'conflict', 'did not apply its committed writes in time');
    });
  }

  get names(): string[] {
    return Array.from(this.#pins.values(), (pin) => `snapshot ${pin.barrier}, opened at ${nodeName(pin.coordinator)}`);
  }

  onRequest(from: NodeId, request: PinRequest): void {
    if (request.step === 'announce') return this.#pause.expect();
    if ('groups' in request) return this.#begin(from, request);
    const pin = this.#pins.get(request.pin);
    if (pin?.coordinator !== from) return;
    pin.idleRounds = 0;
    if (request.step === 'drop') this.#drop(pin);
    else if (request.step === 'confirm' && pin.phase === 'pinned') this.#confirm(pin, request.commits);
  }

  onApplied(group: GroupId): void {
    if (this.#draining.size === 0) return void this.#host.applyListeners.delete(this);
    for (const pin of this.#draining) if (pin.parts.has(group)) this.#pinIfDrained(pin, [group]);
  }

  read(from: NodeId, { snapshot = 0, group, query }: SnapshotRead, waiter: Waiter): void {
    // The pin may be dropped while the read waits.
    const read = (asked: SnapshotRead['query']): GroupReply => {
      const pin = this.#pins.get(snapshot);
      const view = pin?.parts.get(group)?.view;
      if (pin?.coordinator !== from || pin.phase !== 'confirmed' || view === undefined) return this.#lost;
      pin.idleRounds = 0;
      return view.read(asked);
    };
    this.#reads.add(query, read, waiter);
  }

  onHeartbeatRound(): void {
    const { exportIdleRoundsMax } = this.#host.settings.timings;
    this.#pause.onHeartbeatRound();
    for (const pin of this.#pins.values()) {
      pin.idleRounds += 1;
      pin.ageRounds += 1;
      const idleRoundsMax = Math.max(IDLE_ROUNDS_MIN, Math.min(pin.ageRounds - pin.idleRounds, exportIdleRoundsMax));
      if (pin.idleRounds > idleRoundsMax || this.#host.hasRestarted(pin.coordinator, pin.barrier)) this.#drop(pin);
    }
  }

  stop(): void {
    this.#pause.stop();
    this.#reads.close(this.#lost);
    for (const pin of this.#pins.values()) this.#drop(pin);
  }

  /** Rule 1. */
  #begin(coordinator: NodeId, request: PauseRequest): void {
    const { step, barrier, groups } = request;
    const parts = new Map<GroupId, Part>();
    const pin: Pin = {
      id: this.#host.nextId(),
      coordinator,
      barrier,
      request,
      parts,
      phase: 'draining',
      ageRounds: 0,
      idleRounds: 0,
    };
    const { clusterSnapshotsMax } = this.#host.settings.limits;
    if (this.#host.stateStorage.pin === undefined)
      return this.#refuse(pin, 'unsupported', 'has a storage without snapshots');
    if (this.#pins.size >= clusterSnapshotsMax)
      return this.#refuse(
        pin,
        'busy',
        `has reached its limit of ${clusterSnapshotsMax} ${OPEN_SNAPSHOTS}; retry later`,
      );
    for (const group of groups) {
      const replica = this.#host.replicas.get(group);
      if (replica?.serves !== true) return this.#refuse(pin, 'unavailable', `no longer leads group ${group}`);
      const { decisions, term } = replica;
      parts.set(group, {
        replica,
        readIndex: decisions.readIndex,
        ballot: term.number,
        startIndex: startIndexOf(replica),
      });
    }
    const replicas = [...parts.values()].map(({ replica }) => replica);
    if (!this.#pause.enter(pin.id, replicas, step === 'long-pause'))
      return this.#refuse(pin, 'busy', 'has just paused its writers for another snapshot; retry later');
    this.#pins.set(pin.id, pin);
    this.#draining.add(pin);
    this.#host.applyListeners.add(this);
    this.#pinIfDrained(pin, groups);
  }

  #pinIfDrained(pin: Pin, groups: readonly GroupId[]): void {
    for (const group of groups) {
      const part = pin.parts.get(group) as Part;
      part.view ??= this.#viewOf(part);
      if (part.view !== undefined && !part.replica.applied.hasKeysOf(pin.request))
        return this.#refuse(pin, 'unavailable', `is splitting group ${group}`);
    }
    const parts = [...pin.parts.values()];
    if (parts.some(({ view }) => view === undefined)) return;
    const othersBytes = bytesOf([...this.#pins.values()].filter((each) => each !== pin));
    const addedBytes = bytesOf(this.#pins.values()) - othersBytes;
    if (addedBytes > SMALL_PIN_BYTES && othersBytes > this.#host.settings.limits.unwrittenBytesPerNodeMax)
      return this.#refuse(
        pin,
        'busy',
        `keeps too much memory for ${OPEN_SNAPSHOTS}; finish or close them, or retry later`,
      );
    pin.phase = 'pinned';
    this.#draining.delete(pin);
    const commits = parts.flatMap(({ view }) => view?.commits ?? []);
    this.#host.send(pin.coordinator, { step: 'pinned', barrier: pin.barrier, pin: pin.id, commits });
  }

  /** Undefined until the replica has applied exactly what was decided when it paused. */
  #viewOf({ replica: { group, applied }, readIndex, ballot }: Part): PinnedGroup | undefined {
    if (applied.coordination === undefined || applied.isBeingReplaced || applied.index !== readIndex) return undefined;
    const stored = this.#host.stateStorage.pin?.(group);
    const served = { node: this.#host.self, ballot, revision: applied.revision };
    return stored && new PinnedGroup(applied.coordination, stored, served, applied.logMs, applied.unflushedEntries());
  }

  /** Rules 2 and 3. */
  #confirm(pin: Pin, commits: readonly PinnedCommit[]): void {
    const parts = [...pin.parts.values()];
    if (parts.some(({ replica }) => this.#host.replicas.get(replica.group) !== replica))
      return this.#refuse(pin, 'unavailable', 'no longer hosts one of its groups');
    if (parts.some(({ replica, readIndex }) => replica.decisions.readIndex !== readIndex)) {
      const why = this.#pause.hasYieldedToLease ? ', to renew a lease or lock with a short TTL' : '';
      return this.#refuse(pin, 'conflict', `had to resume its writes before all leaders had paused${why}`);
    }
    pin.phase = 'confirming';
    this.#pause.leave(pin.id);
    let unconfirmed = parts.length;
    for (const { replica, ballot, startIndex, view } of parts) {
      const resolve = (): void => {
        if (!this.#pins.has(pin.id)) return;
        if (prefetcher.read(() => (view as PinnedGroup).resolveIntents(commits)) === undefined) return;
        unconfirmed -= 1;
        if (unconfirmed > 0) return;
        pin.phase = 'confirmed';
        this.#host.send(pin.coordinator, { step: 'confirmed', barrier: pin.barrier, pin: pin.id });
      };
      const prefetcher = new Prefetcher(this.#host.stateStorage, resolve, true);
      const reply = (answer: GroupReply): void => {
        if (!this.#pins.has(pin.id)) return;
        if (answer.type !== 'revision' || answer.served.ballot !== ballot || startIndexOf(replica) !== startIndex)
          return this.#refuse(pin, 'unavailable', `could not confirm that it leads group ${replica.group}`);
        resolve();
      };
      replica.submit({ type: 'revision', group: replica.group, atLeast: 0 }, { reply });
    }
  }

  #refuse(pin: Pin, code: ErrorCode, what: string): void {
    mark('pin-refused');
    this.#drop(pin);
    const message = `no snapshot was taken: ${nodeName(this.#host.self)} ${what}`;
    this.#host.send(pin.coordinator, { step: 'refused', barrier: pin.barrier, pin: pin.id, code, message });
  }

  #drop(pin: Pin): void {
    this.#pause.leave(pin.id);
    this.#pins.delete(pin.id);
    this.#draining.delete(pin);
    for (const { view } of pin.parts.values()) view?.close();
  }
}

/**
 * The memory that the pins hold. Both the changes and the buffers include the unflushed values, so the larger of the
 * two counts.
 */
function bytesOf(pins: Iterable<Pin>): number {
  const views = [...pins].flatMap(({ parts }) => [...parts.values()]).flatMap(({ view }) => view ?? []);
  const buffers = [...new Set(views.flatMap((view) => view.buffers))];
  return Math.max(
    views.reduce((sum, { bytes }) => sum + bytes, 0),
    buffers.reduce((sum, { byteLength }) => sum + byteLength, 0),
  );
}

function startIndexOf({ log }: GroupReplica): number | undefined {
  return log.configuration?.startIndex;
}
