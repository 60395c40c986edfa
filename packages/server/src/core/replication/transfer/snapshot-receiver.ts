/**
 * Fetches a replica snapshot: a group's applied state, for a replica that cannot catch up from the log. The receiver
 * pulls a window of parts, so it simply requests a lost part again. It prefers followers, because the leader has
 * clients to serve. If a sender fails, the next member resumes after the last key if its state has the same log
 * position, and otherwise starts over. Parts with changes raise the position (snapshot-source.ts).
 *
 * The records are stored under a new _generation_, and one record switches generations once the last part is on disk. A
 * transfer starts over if the receiver restarts. It also starts over if the sender fails after the keys, during the
 * history: previous values that were written ahead of a flush make two states of one position differ there.
 *
 * The receiver has one write in progress, and the parts that arrive meanwhile share the next. Each side keeps the parts
 * in flight within a quarter of `peerBacklogBytesMax`, unless single chunks exceed that.
 *
 * State: the fetches in flight, at most one per group, their pace, and the size of each sender's parts. Invariants: an
 * installed state belongs to one log position; the old state stays in force until the last part has been checked and
 * is durable.
 */
import type { Clock, Counter, GroupId, Metrics, NodeId, Settings } from '@kvorum/common';
import { copyBytes, METADATA_GROUP } from '@kvorum/common';
import { mark } from '../../support/marks.ts';
import type { PeerMessageOf, SnapshotProgress } from '../../messages/peer-protocol.ts';
import { SNAPSHOT_WINDOW } from '../../messages/peer-protocol.ts';
import { installedRecord } from '../../state/group-state.ts';
import { precedesParts } from '../../state/history/previous-records.ts';
import { isReadOnDemand } from '../../state/side-records.ts';
import { compareKey } from '../../storage/key-order.ts';
import type { AppliedStateStorage, StateInstall } from '../../storage/storage-ports.ts';
import { areStorable } from '../inputs/peer-input.ts';
import { PartSizer, writeBytesWithin } from './part-sizer.ts';
import type { SenderHost } from './snapshot-sender.ts';
import { checksumAfter, recordBytes } from './snapshot-sender.ts';
import { memoryOf } from './snapshot-source.ts';
import { TransferPace } from './transfer-pace.ts';
import { TrialRecords } from './trial-records.ts';

type Part = PeerMessageOf<'snapshot-part'>;

export interface ReceiverHost extends SenderHost {
  /** The other nodes that host the group, its members first. */
  othersOf(group: GroupId): readonly NodeId[];
  /** The peer's latest reported incarnation. */
  incarnationOf(node: NodeId): number;
  isAlive(node: NodeId): boolean;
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
  install: StateInstall;
  /** What `install` has received; undefined before the first records. */
  progress: SnapshotProgress | undefined;
  /**
   * The last part had changes, and more may be due before that position is reached. No other transfer can resume from
   * here.
   */
  isAmidChanges: boolean;
  /** The received records that a replica reads when it opens: all but the users' keys and their timers. */
  loaded: TrialRecords;
  transfer: Transfer;
  receivedBytes: number;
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
  idleRounds: number;
  /** The rounds that have passed in the current pause. */
  pausedRounds: number;
}

/** The heartbeat rounds for which a demand for a snapshot lasts. A replica repeats it once per round trip. */
const DEMAND_ROUNDS = 10;

const isLast = ({ records, isChanges }: Part): boolean => records.length === 0 && isChanges !== true;

/**
 * The point from which another transfer can resume, if any. Previous values may be written ahead of a flush, so two
 * states of one position are equal only before them.
 */
function resumePointOf({ progress, isAmidChanges }: Fetch): SnapshotProgress | undefined {
  return progress !== undefined && !isAmidChanges && precedesParts(progress.lastKey) ? progress : undefined;
}

/** The records of consecutive parts in key order. Of those with one key, the latest counts. */
function mergedRecords(parts: readonly Part[]): Part['records'] {
  const sorted = parts.flatMap(({ records }) => records).sort((a, b) => compareKey(a.key, b.key));
  return sorted.filter(({ key }, place) => {
    const next = sorted[place + 1];
    return next === undefined || compareKey(key, next.key) !== 0;
  });
}

function requestOf(fetch: Fetch, part: number): PeerMessageOf<'snapshot-request'> {
  const { group, atLeast, transfer } = fetch;
  const resume = part === 0 ? resumePointOf(fetch) : undefined;
  return { type: 'snapshot-request', group, transfer: transfer.number, atLeast, part, resume };
}

export class SnapshotReceiver {
  readonly #ports: ReceiverPorts;
  readonly #host: ReceiverHost;
  readonly #settings: Settings;
  readonly #fetches = new Map<GroupId, Fetch>();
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
  }

  get isFetching(): boolean {
    return this.#fetches.size > 0;
  }

  /** Whether the group's snapshot is being fetched, or waits for another fetch. */
  isAwaited(group: GroupId): boolean {
    return this.#fetches.has(group) || this.#demands.has(group);
  }

  /** The size of the snapshot so far; undefined unless one is being received. */
  receivedBytesOf(group: GroupId): number | undefined {
    return this.#fetches.get(group)?.receivedBytes;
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
      this.#giveUp(stuck);
    }
    this.#demands.delete(group);
    const wanted = { group, atLeast, offeredBy, offered: atLeast, failed: [] };
    const transfer = this.#transferFrom(this.#senderFor(wanted) ?? offeredBy);
    const install = this.#ports.stateStorage.install(group);
    const received = { progress: undefined, isAmidChanges: false, loaded: new TrialRecords() };
    const fetch = { ...wanted, ...received, install, receivedBytes: 0, transfer, isWriting: false };
    this.#fetches.set(group, fetch);
    this.#retainLogs(fetch);
    this.#ask(fetch);
    return true;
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

  #retainLogs({ group, progress, atLeast }: Fetch): void {
    const index = progress?.index ?? atLeast;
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
      this.#host.send(transfer.from, { ...requestOf(fetch, part), ...size });
    }
    transfer.asked = Math.max(transfer.asked, end);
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
    if (part.part === 0) this.#resumeAt(fetch, part.index);
    if (!this.#isValid(fetch, part)) {
      this.#askAnother(fetch);
      return;
    }
    this.#advance(fetch, part);
    transfer.idleRounds = 0;
    transfer.pausedRounds = 0;
    fetch.failed = [];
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
    fetch.isAmidChanges = part.isChanges === true;
    const lastKey = fetch.progress?.lastKey ?? new Uint8Array();
    const last = part.records.at(-1)?.key;
    // A sender that resumes sends the changes up to this key only, so it must be the highest one that was written.
    const isHighest = last !== undefined && compareKey(last, lastKey) > 0;
    fetch.progress = { index: part.index, lastKey: isHighest ? copyBytes(last) : lastKey };
  }

  /** Whether the part is intact, and continues what was received. */
  #isValid(fetch: Fetch, part: Part): boolean {
    const isChanges = part.isChanges === true;
    const index = fetch.progress?.index ?? part.index;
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

  /** Keeps the records of an earlier sender if this one has the same position, and discards them otherwise. */
  #resumeAt(fetch: Fetch, index: number): void {
    if (fetch.progress === undefined || resumePointOf(fetch)?.index === index) return;
    this.#discard(fetch);
    fetch.install = this.#ports.stateStorage.install(fetch.group);
    fetch.progress = undefined;
    fetch.isAmidChanges = false;
    fetch.loaded = new TrialRecords();
    fetch.receivedBytes = 0;
  }

  #write(fetch: Fetch, parts: readonly Part[]): void {
    const { clock } = this.#ports;
    const records = mergedRecords(parts);
    // Changes take the place of log entries, so they count neither as copied bytes nor against the rate limit.
    const bytes = parts.reduce((sum, part) => sum + (part.isChanges === true ? 0 : recordBytes(part.records)), 0);
    this.#receivedBytes.add(bytes);
    fetch.receivedBytes += bytes;
    for (const record of records)
      if (!isReadOnDemand(record) || fetch.group === METADATA_GROUP) fetch.loaded.write(record);
    const startMs = clock.monotonicMs();
    const goOn = (): void => {
      if (this.#fetches.get(fetch.group) !== fetch) return;
      fetch.isWriting = false;
      fetch.endPause = undefined;
      this.#ask(fetch);
      this.#takeNext(fetch);
    };
    fetch.install.add(records, () => {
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
    const { group, atLeast, install } = fetch;
    const loaded = fetch.loaded.inOrder();
    const canInstall = this.#host.logState(group)?.canInstall(index, proof, loaded) ?? true;
    if (!canInstall || this.#host.applied(group)?.beginReplacement(atLeast, proof) !== true) {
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
      this.#giveUp(fetch);
      return;
    }
    fetch.atLeast = fetch.offered;
    fetch.transfer = this.#transferFrom(from);
    this.#ask(fetch);
  }

  onHeartbeatRound(): void {
    const { snapshotIdleRoundsMax, snapshotRepeatRounds } = this.#settings.timings;
    for (const [group, rounds] of this.#demands)
      if (rounds > 1) this.#demands.set(group, rounds - 1);
      else this.#demands.delete(group);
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

  /** Abandons the fetch. If the state is still needed, the leader offers it again. */
  #giveUp(fetch: Fetch): void {
    this.#discard(fetch);
    this.#fetches.delete(fetch.group);
  }

  #discard({ install }: Fetch): void {
    mark('snapshot-given-up');
    this.#givenUp.add(1);
    install.abort();
  }

  /** Aborts the fetch of a group whose replica was closed. */
  forget(group: GroupId): void {
    this.#fetches.get(group)?.install.abort();
    this.#fetches.delete(group);
  }

  stop(): void {
    for (const group of this.#fetches.keys()) this.forget(group);
  }
}
