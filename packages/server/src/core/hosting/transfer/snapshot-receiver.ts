/**
 * Fetches a replica snapshot: a group's applied state, for a replica that cannot catch up from the log. The receiver
 * pulls a window of parts, so it simply requests a lost part again. It prefers followers, because the leader has
 * clients to serve. Parts with changes raise the position (snapshot-source.ts).
 *
 * The records are stored under a new _generation_, and one record switches generations once the last part is on disk.
 * Until then they outlast failed senders, time without a sender (suspended-fetches.ts) and restarts. The next sender
 * goes on after the last key if its state has the same log position, and otherwise first sends what differs
 * (comparison.ts).
 *
 * The receiver has one write in progress, and the parts that arrive meanwhile share the next. Each side keeps the parts
 * in flight within a quarter of `peerBacklogBytesMax`, unless single chunks exceed that.
 *
 * State: the fetches in flight or suspended, at most one per group, their pace, and the size of each sender's parts.
 * Invariants: an installed state belongs to one log position; the old state stays in force until the last part has been
 * checked and is durable.
 */
import type { Clock, Counter, GroupId, Metrics, NodeId, Settings } from '@kvorum/common';
import { mark } from '../../support/marks.ts';
import type { PeerMessageOf } from '../../messages/peer-protocol.ts';
import { SNAPSHOT_WINDOW } from '../../messages/peer-protocol.ts';
import { installedRecord } from '../../state/group-state.ts';
import { compareKey } from '../../storage/key-order.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';
import { areStorable } from '../../replication/inputs/peer-input.ts';
import type { InventoryHost } from './inventory.ts';
import { Inventory } from './inventory.ts';
import { PartSizer, writeBytesWithin } from './part-sizer.ts';
import type { Part } from './parts.ts';
import { checksumAfter, copiedBytesOf, isLast } from './parts.ts';
import { ReceivedState } from './received-state.ts';
import type { SenderHost } from './snapshot-sender.ts';
import { memoryOf } from './snapshot-source.ts';
import type { SuspendedHost } from './suspended-fetches.ts';
import { SuspendedFetches } from './suspended-fetches.ts';
import { TransferPace } from './transfer-pace.ts';

export interface ReceiverHost extends SenderHost {
  /** The other nodes that host the group, its members first. */
  othersOf(group: GroupId): readonly NodeId[];
  /** The peer's latest reported incarnation. */
  incarnationOf(node: NodeId): number;
  isAlive(node: NodeId): boolean;
  seesLeader(group: GroupId): boolean;
  /** Called once the fetched state has replaced the group's stored state. */
  onInstalled(group: GroupId): void;
}

export interface ReceiverPorts {
  readonly clock: Clock;
  readonly stateStorage: AppliedStateStorage;
}

interface Fetch {
  readonly group: GroupId;
  /** The number of entries that the state of the current transfer must reflect. */
  atLeast: number;
  /** The node that last offered a snapshot, and the number of entries that it demanded. */
  offeredBy: NodeId;
  offered: number;
  /** The senders that have failed since the last part arrived. */
  failed: readonly NodeId[];
  received: ReceivedState;
  transfer: Transfer;
  /** Whether a part is being written, or the rate limit delays the next one. */
  isWriting: boolean;
  /**
   * Ends the pause of the rate limit once the last part has arrived. The sender then follows no more flushes, so
   * pausing would only lengthen the log. The next fetch makes up for it.
   */
  endPause?: (() => void) | undefined;
}

/** What one sender contributes to a fetch. */
interface Transfer {
  readonly number: number;
  readonly from: NodeId;
  /** The sender's incarnation when the transfer began. A later incarnation knows nothing of the transfer. */
  readonly incarnation: number;
  /** The next part to be written, and the checksum of those before it. */
  part: number;
  checksum: number;
  /** The number below which all parts have been requested. */
  asked: number;
  /** The parts that have arrived and are not written yet. */
  readonly waiting: Map<number, Part>;
  /** When each outstanding part was first requested, and in what size. */
  readonly requests: Map<number, { readonly atMs: number; readonly bytes: number }>;
  readonly sizer: PartSizer;
  /** Undefined unless the sender has begun with a comparison. */
  inventory?: Inventory;
  idleRounds: number;
  /** The rounds that have passed in the current pause. */
  pausedRounds: number;
}

/** The heartbeat rounds for which a demand for a snapshot lasts. A replica repeats it once per round trip. */
const DEMAND_ROUNDS = 10;

/** The records of consecutive parts in key order. Of those with one key, the latest counts. */
function mergedRecords(parts: readonly Part[]): Part['records'] {
  const sorted = parts.flatMap(({ records }) => records).sort((a, b) => compareKey(a.key, b.key));
  return sorted.filter(({ key }, place) => {
    const next = sorted[place + 1];
    return next === undefined || compareKey(key, next.key) !== 0;
  });
}

function requestOf({ group, atLeast, transfer }: Fetch, part: number): PeerMessageOf<'snapshot-request'> {
  return { type: 'snapshot-request', group, transfer: transfer.number, atLeast, part, resume: undefined };
}

export class SnapshotReceiver {
  readonly #ports: ReceiverPorts;
  readonly #host: ReceiverHost;
  readonly #settings: Settings;
  readonly #fetches = new Map<GroupId, Fetch>();
  readonly #suspended: SuspendedFetches;
  /** The groups that wait for another fetch to end, with the rounds until their demand lapses. */
  readonly #demands = new Map<GroupId, number>();
  readonly #receivedBytes: Counter;
  readonly #installed: Counter;
  readonly #givenUp: Counter;
  readonly #pace: TransferPace;
  /** By sender. They last from one group's fetch to the next, until none is awaited. */
  readonly #sizers = new Map<NodeId, PartSizer>();
  #lastTransfer: number;

  /** Transfers are numbered from `firstTransfer` on: a number that an earlier run of this node did not use. */
  constructor(ports: ReceiverPorts, host: ReceiverHost, firstTransfer: number, settings: Settings, metrics: Metrics) {
    this.#ports = ports;
    this.#host = host;
    this.#settings = settings;
    this.#pace = new TransferPace(settings.limits);
    this.#lastTransfer = firstTransfer;
    this.#receivedBytes = metrics.counter('snapshot_bytes_total', { direction: 'received' });
    this.#installed = metrics.counter('snapshot_transfers_total', { result: 'installed' });
    this.#givenUp = metrics.counter('snapshot_transfers_total', { result: 'given-up' });
    const suspendedHost: SuspendedHost = {
      isHosted: (group) => host.applied(group) !== undefined,
      seemsUnneeded: (group) => host.seesLeader(group) && !this.#demands.has(group),
      discard: (received) => this.#discard(received),
    };
    this.#suspended = new SuspendedFetches(suspendedHost, settings.timings.snapshotIdleRoundsMax);
    for (const [group, install] of ports.stateStorage.unfinishedInstalls?.() ?? []) {
      mark('snapshot-kept-through-restart');
      this.#suspended.add(new ReceivedState(group, install, { isEmpty: false }));
    }
  }

  get isFetching(): boolean {
    return this.#fetches.size > 0;
  }

  /** Whether the storage holds records of a snapshot that is being fetched, or whose fetch is suspended. */
  get hasUnfinished(): boolean {
    return this.isFetching || !this.#suspended.isEmpty;
  }

  /** Whether the group's snapshot is being fetched, or waits for another fetch. */
  isAwaited(group: GroupId): boolean {
    return this.#fetches.has(group) || this.#demands.has(group);
  }

  /** The size of the snapshot so far; undefined unless one is being received. */
  receivedBytesOf(group: GroupId): number | undefined {
    return this.#fetches.get(group)?.received.bytes;
  }

  /**
   * Starts fetching a state of at least `atLeast` entries. Returns false if the group is already being fetched, or too
   * many others are. The leader repeats its offer.
   */
  fetch(group: GroupId, offeredBy: NodeId, atLeast: number): boolean {
    const current = this.#fetches.get(group);
    if (current !== undefined) {
      current.offeredBy = offeredBy;
      current.offered = atLeast;
      return false;
    }
    if (this.#fetches.size >= this.#settings.limits.snapshotFetchesMax) {
      const stuck = [...this.#fetches.values()].find((fetch) => this.#isCutOff(fetch));
      this.#demands.set(group, DEMAND_ROUNDS);
      if (stuck === undefined) return false;
      this.#suspend(stuck);
    }
    this.#demands.delete(group);
    const wanted = { group, atLeast, offeredBy, offered: atLeast, failed: [] };
    const transfer = this.#transferFrom(this.#senderFor(wanted) ?? offeredBy);
    const received = this.#suspended.take(group) ?? this.#nothingReceived(group);
    const fetch = { ...wanted, received, transfer, isWriting: false };
    this.#fetches.set(group, fetch);
    this.#retainLogs(fetch);
    this.#ask(fetch);
    return true;
  }

  #nothingReceived(group: GroupId): ReceivedState {
    const install = this.#ports.stateStorage.install(group);
    return new ReceivedState(group, install, { isEmpty: true });
  }

  /** Whether the fetch has records with which a sender could compare its own. */
  #canCompare({ received }: Fetch): boolean {
    return !received.isEmpty && received.install.snapshot !== undefined;
  }

  /** Chooses a live member that has not failed, preferably not the leader. Undefined if none is left. */
  #senderFor({ group, offeredBy, failed }: Pick<Fetch, 'group' | 'offeredBy' | 'failed'>): NodeId | undefined {
    const able = this.#host.othersOf(group).filter((member) => this.#host.isAlive(member) && !failed.includes(member));
    return able.find((member) => member !== offeredBy) ?? able[0];
  }

  #transferFrom(from: NodeId): Transfer {
    this.#lastTransfer += 1;
    const sizer = this.#sizers.get(from) ?? new PartSizer(this.#settings.limits);
    this.#sizers.set(from, sizer);
    const sender = { from, incarnation: this.#host.incarnationOf(from), sizer };
    return {
      number: this.#lastTransfer,
      ...sender,
      part: 0,
      checksum: 0,
      asked: 0,
      waiting: new Map(),
      requests: new Map(),
      idleRounds: 0,
      pausedRounds: 0,
    };
  }

  #retainLogs({ group, received, atLeast }: Fetch): void {
    const index = received.position?.index ?? atLeast;
    for (const member of this.#host.othersOf(group)) this.#host.send(member, { type: 'snapshot-retain', group, index });
  }

  /** Requests the parts that fit the window. The first part opens the transfer, and is requested alone. */
  #ask(fetch: Fetch): void {
    const { transfer } = fetch;
    const end = transfer.part === 0 ? 1 : this.#windowStart(transfer) + SNAPSHOT_WINDOW;
    const { bytes } = transfer.sizer;
    const size = bytes > this.#settings.limits.snapshotChunkBytes ? { bytes } : {};
    for (let part = transfer.asked; part < end; part += 1) {
      if (transfer.waiting.has(part)) continue;
      if (!transfer.requests.has(part)) transfer.requests.set(part, { atMs: this.#ports.clock.monotonicMs(), bytes });
      this.#host.send(transfer.from, { ...requestOf(fetch, part), ...size, ...(part === 0 && this.#offer(fetch)) });
    }
    transfer.asked = Math.max(transfer.asked, end);
  }

  /** What the first request says about the records of earlier transfers. */
  #offer(fetch: Fetch): Pick<PeerMessageOf<'snapshot-request'>, 'resume' | 'kept'> {
    const { resumePoint, position } = fetch.received;
    const kept = { proof: position?.proof ?? new Uint8Array() };
    return { resume: resumePoint, ...(this.#canCompare(fetch) && { kept }) };
  }

  /**
   * The window moves past the parts that have arrived, while they and the window fit into one write. Otherwise a disk
   * that clients keep busy would take only one window of small parts per sync, and their writes would outrun the copy.
   */
  #windowStart({ part: first, waiting, sizer }: Transfer): number {
    let bytesLeft = writeBytesWithin(this.#settings.limits) - SNAPSHOT_WINDOW * sizer.bytes;
    for (let number = first; ; number += 1) {
      const part = waiting.get(number);
      if (part === undefined || isLast(part)) return number;
      bytesLeft -= Math.max(this.#settings.limits.snapshotChunkBytes, memoryOf(part.records));
      if (bytesLeft < 0) return number;
    }
  }

  #fetchOf(from: NodeId, { group, transfer }: Pick<Part, 'group' | 'transfer'>): Fetch | undefined {
    const fetch = this.#fetches.get(group);
    return fetch?.transfer.number === transfer && fetch.transfer.from === from ? fetch : undefined;
  }

  onPart(from: NodeId, part: Part): void {
    const fetch = this.#fetchOf(from, part);
    if (fetch === undefined || part.part < fetch.transfer.part || part.part >= fetch.transfer.asked) return;
    fetch.transfer.waiting.set(part.part, part);
    this.#measure(fetch.transfer, part);
    if (isLast(part)) fetch.endPause?.();
    else if (fetch.isWriting) this.#ask(fetch);
    this.#takeNext(fetch);
  }

  #measure({ requests, sizer }: Transfer, { part, records }: Part): void {
    const request = requests.get(part);
    if (request === undefined) return;
    requests.delete(part);
    sizer.onPart(request.bytes, memoryOf(records), this.#ports.clock.monotonicMs() - request.atMs);
  }

  #takeNext(fetch: Fetch): void {
    const { transfer } = fetch;
    const part = transfer.waiting.get(transfer.part);
    if (part === undefined || fetch.isWriting) return;
    transfer.waiting.delete(part.part);
    if (part.part === 0) this.#resumeAt(fetch, part);
    if (!this.#isValid(fetch, part)) {
      this.#askAnother(fetch);
      return;
    }
    this.#advance(fetch, part);
    transfer.idleRounds = 0;
    transfer.pausedRounds = 0;
    fetch.failed = [];
    if (isLast(part) && fetch.offered > part.index && this.#canCompare(fetch)) {
      // The logs no longer reach back to this state, so its replica would need a whole new snapshot.
      mark('snapshot-outrun-by-log');
      this.#askAnother(fetch);
      return;
    }
    fetch.isWriting = true;
    if (isLast(part)) {
      this.#finish(fetch, part);
      return;
    }
    const parts = this.#withFollowing(fetch, part);
    // The next parts travel during the write. The first part's pause may make up for an earlier fetch, so it comes
    // first.
    if (part.part > 0) this.#ask(fetch);
    this.#write(fetch, parts);
    const compared = parts.findLast((each) => each.compared !== undefined)?.compared;
    if (compared !== undefined) transfer.inventory?.onCompared(compared);
  }

  /** Also takes the parts that wait behind the first and fit into its write, so that one sync serves them all. */
  #withFollowing(fetch: Fetch, first: Part): Part[] {
    const { transfer } = fetch;
    const parts = [first];
    let bytesLeft = writeBytesWithin(this.#settings.limits) - memoryOf(first.records);
    for (;;) {
      const next = transfer.waiting.get(transfer.part);
      if (next === undefined || isLast(next)) return parts;
      bytesLeft -= memoryOf(next.records);
      if (bytesLeft < 0 || !this.#isValid(fetch, next)) return parts;
      transfer.waiting.delete(next.part);
      this.#advance(fetch, next);
      parts.push(next);
    }
  }

  #advance(fetch: Fetch, part: Part): void {
    fetch.transfer.part += 1;
    fetch.transfer.checksum = part.checksum;
    fetch.received.onPart(part);
  }

  /** Whether the part is intact, and continues what was received. */
  #isValid(fetch: Fetch, part: Part): boolean {
    const isChanges = part.isChanges === true;
    const index = fetch.received.position?.index ?? part.index;
    const isOfPosition = part.index >= fetch.atLeast && (isChanges ? part.index >= index : part.index === index);
    return isOfPosition && this.#isIntact(fetch.transfer, part);
  }

  #isIntact(transfer: Transfer, part: Part): boolean {
    return part.checksum === checksumAfter(transfer.checksum, part.records) && this.#isStorable(part);
  }

  #isStorable({ group, records }: Part): boolean {
    const applied = this.#host.applied(group);
    return areStorable(records, (record) => record.value && applied?.checkSnapshotRecord(record));
  }

  /** Keeps the records of earlier transfers if the sender's first part builds on them, and discards them otherwise. */
  #resumeAt(fetch: Fetch, first: Part): void {
    const { group, received } = fetch;
    if (first.compared !== undefined && this.#canCompare(fetch)) this.#beginComparison(fetch);
    else if (!received.isEmpty && received.resumePoint?.index !== first.index) {
      this.#discard(received);
      fetch.received = this.#nothingReceived(group);
    }
  }

  #beginComparison(fetch: Fetch): void {
    mark('snapshot-compared');
    const { group, received, transfer } = fetch;
    const host: InventoryHost = {
      send: (list) =>
        this.#host.send(transfer.from, { type: 'snapshot-inventory', group, transfer: transfer.number, ...list }),
      onDamage: (error) => {
        this.#giveUp(fetch);
        if (this.#host.scrub === undefined) throw error;
        this.#host.scrub.onDamage(error);
      },
    };
    received.unload();
    transfer.inventory = new Inventory(this.#ports.stateStorage, received, host, this.#settings.limits);
  }

  #write(fetch: Fetch, parts: readonly Part[]): void {
    const { clock } = this.#ports;
    const bytes = parts.reduce((sum, part) => sum + copiedBytesOf(part), 0);
    this.#receivedBytes.add(bytes);
    const startMs = clock.monotonicMs();
    const goOn = (): void => {
      if (this.#fetches.get(fetch.group) !== fetch) return;
      fetch.isWriting = false;
      fetch.endPause = undefined;
      this.#ask(fetch);
      this.#takeNext(fetch);
    };
    fetch.received.install.add(mergedRecords(parts), () => {
      const pauseMs = this.#pace.pauseAfter(bytes, startMs, clock.monotonicMs());
      const isEnding = [...fetch.transfer.waiting.values()].some(isLast);
      const cancel = clock.setTimer(isEnding ? 0 : pauseMs, goOn);
      fetch.endPause = () => {
        cancel();
        goOn();
      };
    });
  }

  #finish(fetch: Fetch, { index, proof }: Part): void {
    const { group, atLeast } = fetch;
    const { install, loaded } = fetch.received;
    const applied = this.#host.applied(group);
    if (applied?.canInstall(index, proof, loaded) !== true || !applied.beginReplacement(atLeast, proof)) {
      mark('snapshot-cancelled');
      this.#giveUp(fetch);
      return;
    }
    install.add([installedRecord(proof)], () => {
      install.finish(() => {
        if (this.#fetches.get(group) !== fetch) return;
        this.#fetches.delete(group);
        this.#installed.add(1);
        this.#host.onInstalled(group);
      });
    });
  }

  onLost(from: NodeId, message: PeerMessageOf<'snapshot-lost'>): void {
    const fetch = this.#fetchOf(from, message);
    if (fetch !== undefined && !fetch.isWriting) this.#askAnother(fetch);
  }

  /**
   * Starts a new transfer. A sender that has delivered a part may be chosen again, and probably has the same position.
   */
  #askAnother(fetch: Fetch): void {
    if (fetch.transfer.part === 0) fetch.failed = [...fetch.failed, fetch.transfer.from];
    const from = this.#senderFor(fetch);
    if (from === undefined) {
      this.#suspend(fetch);
      return;
    }
    fetch.transfer.inventory?.close();
    fetch.atLeast = fetch.offered;
    fetch.transfer = this.#transferFrom(from);
    this.#ask(fetch);
  }

  onHeartbeatRound(): void {
    const { snapshotIdleRoundsMax, snapshotRepeatRounds } = this.#settings.timings;
    for (const [group, rounds] of this.#demands)
      if (rounds > 1) this.#demands.set(group, rounds - 1);
      else this.#demands.delete(group);
    this.#suspended.onHeartbeatRound();
    if (this.#sizers.size > 0 && !this.isFetching && this.#demands.size === 0) this.#sizers.clear();
    for (const fetch of this.#fetches.values()) {
      this.#retainLogs(fetch);
      const { transfer } = fetch;
      if (fetch.endPause !== undefined) this.#keepOpen(fetch);
      if (fetch.isWriting || this.#host.isDelayed(transfer.from)) continue;
      transfer.idleRounds += 1;
      const isForgotten =
        this.#host.incarnationOf(transfer.from) !== transfer.incarnation || transfer.idleRounds > snapshotIdleRoundsMax;
      // If no other sender is reachable, this node may be the one that is cut off, so it keeps the transfer and the
      // sender keeps its view.
      if (isForgotten || (this.#isCutOff(fetch) && this.#senderFor(fetch) !== undefined)) {
        this.#askAnother(fetch);
      } else if (transfer.idleRounds % snapshotRepeatRounds === 0) {
        transfer.asked = transfer.part;
        transfer.inventory?.repeat();
        this.#ask(fetch);
      }
    }
  }

  /**
   * Keeps the sender from timing the transfer out during the long pauses of a low rate limit. A request beyond the
   * window shows it that the receiver is still there, and gets no reply.
   */
  #keepOpen(fetch: Fetch): void {
    const { transfer } = fetch;
    transfer.pausedRounds += 1;
    if (transfer.pausedRounds % this.#settings.timings.snapshotRepeatRounds === 0)
      this.#host.send(transfer.from, requestOf(fetch, transfer.asked + SNAPSHOT_WINDOW));
  }

  /** Whether the sender is suspected and silent. One that is suspected by mistake keeps sending. */
  #isCutOff({ transfer, isWriting }: Fetch): boolean {
    return !isWriting && transfer.idleRounds > 1 && !this.#host.isAlive(transfer.from);
  }

  /** Ends the fetch for lack of a sender. If the state is still needed, the leader offers it again. */
  #suspend(fetch: Fetch): void {
    if (!this.#canCompare(fetch)) return this.#giveUp(fetch);
    this.#end(fetch);
    this.#suspended.add(fetch.received);
  }

  #giveUp(fetch: Fetch): void {
    this.#end(fetch);
    this.#discard(fetch.received);
  }

  #end({ group, transfer }: Fetch): void {
    transfer.inventory?.close();
    this.#fetches.delete(group);
  }

  #discard({ install }: ReceivedState): void {
    mark('snapshot-given-up');
    this.#givenUp.add(1);
    install.abort();
  }

  /** Aborts the fetch of a group whose replica was closed. */
  forget(group: GroupId): void {
    const fetch = this.#fetches.get(group);
    if (fetch !== undefined) this.#end(fetch);
    (fetch?.received ?? this.#suspended.take(group))?.install.abort();
  }

  stop(): void {
    this.#suspended.clear();
    for (const fetch of this.#fetches.values()) {
      this.#end(fetch);
      if (!this.#canCompare(fetch)) fetch.received.install.abort();
    }
  }
}
