/**
 * Fetches a group's applied state for a replica whose log cannot catch up by entries. It pulls a window of parts, so that a lost one is simply
 * asked for again; from followers first, since the leader has clients to serve. Where a sender fails the next member is asked, which goes on behind
 * the last key if it has the same position, and begins anew otherwise. Parts with changes raise the position (snapshot-source.ts).
 *
 * State: the fetches under way, one per group at most, and the token bucket that all of them share. Invariants: what is installed is of one position;
 * the old state stays in force until the last part was checked and is on disk.
 */
import type { Clock, Counter, GroupId, Metrics, NodeId, Settings } from '@kvorum/common';
import { bytesToMapKey, copyBytes, METADATA_GROUP } from '@kvorum/common';
import { mark } from '../marks.ts';
import type { PeerMessageOf, SnapshotProgress } from '../peer-protocol.ts';
import { SNAPSHOT_WINDOW } from '../peer-protocol.ts';
import { installedRecord } from '../state/group-state.ts';
import { isReadOnDemand } from '../state/side-records.ts';
import { compareKey } from '../storage/key-order.ts';
import type { AppliedStateStorage, StateInstall, StateRecord } from '../storage/storage-ports.ts';
import { areStorable } from './peer-input.ts';
import type { SenderHost } from './snapshot-sender.ts';
import { checksumAfter, recordBytes } from './snapshot-sender.ts';

type Part = PeerMessageOf<'snapshot-part'>;

export interface ReceiverHost extends SenderHost {
  /** The other nodes that host the group, its members first. */
  othersOf(group: GroupId): readonly NodeId[];
  /** The incarnation of the peer, as far as it has told. */
  incarnationOf(node: NodeId): number;
  isAlive(node: NodeId): boolean;
  /** The storage holds the fetched state of the group now. */
  onInstalled(group: GroupId): void;
}

export interface ReceiverPorts {
  readonly clock: Clock;
  readonly stateStorage: AppliedStateStorage;
}

interface Fetch {
  readonly group: GroupId;
  /** Entries that the state of the present transfer must have applied. */
  atLeast: number;
  /** Who said last that a state is needed, and has one; and how far it is to be by now. */
  offeredBy: NodeId;
  offered: number;
  /** Who has failed since the last part came. */
  failed: readonly NodeId[];
  install: StateInstall;
  /** What that has; undefined for nothing. */
  progress: SnapshotProgress | undefined;
  /** The last part had changes, and more may be due before that position is reached. No other transfer can resume from here. */
  isAmidChanges: boolean;
  /** Its records that a replica reads when it opens, by key: all but the users' keys and their timers. */
  readonly loaded: Map<string, StateRecord>;
  transfer: Transfer;
  receivedBytes: number;
  /** A part is being written, or the next one is not due yet. */
  isWriting: boolean;
}

/** What one sender contributes to a fetch. */
interface Transfer {
  readonly number: number;
  readonly from: NodeId;
  /** Of the sender when it was asked: a later one knows nothing of the transfer. */
  readonly incarnation: number;
  /** The next part to be written, and the checksum of those before it. */
  part: number;
  checksum: number;
  /** Parts below it were asked for. */
  asked: number;
  /** Those that have come and are not written yet. */
  readonly waiting: Map<number, Part>;
  idleRounds: number;
}

export class SnapshotReceiver {
  readonly #ports: ReceiverPorts;
  readonly #host: ReceiverHost;
  readonly #settings: Settings;
  readonly #fetches = new Map<GroupId, Fetch>();
  readonly #receivedBytes: Counter;
  readonly #installed: Counter;
  readonly #givenUp: Counter;
  #lastTransfer: number;
  /** When the bucket has refilled what the parts so far took of it. */
  #refilledMs = -Infinity;

  /** Transfers are numbered from `firstTransfer` on: a number that an earlier run of this node did not use. */
  constructor(ports: ReceiverPorts, host: ReceiverHost, firstTransfer: number, settings: Settings, metrics: Metrics) {
    this.#ports = ports;
    this.#host = host;
    this.#settings = settings;
    this.#lastTransfer = firstTransfer;
    this.#receivedBytes = metrics.counter('snapshot_bytes_total', { direction: 'received' });
    this.#installed = metrics.counter('snapshot_transfers_total', { result: 'installed' });
    this.#givenUp = metrics.counter('snapshot_transfers_total', { result: 'given-up' });
  }

  get isFetching(): boolean {
    return this.#fetches.size > 0;
  }

  /** The size of the snapshot so far; undefined unless one is being received. */
  receivedBytesOf(group: GroupId): number | undefined {
    return this.#fetches.get(group)?.receivedBytes;
  }

  /** Fetches a state with at least `atLeast` entries applied. False when that is under way, or others are: it is offered again. */
  fetch(group: GroupId, offeredBy: NodeId, atLeast: number): boolean {
    const current = this.#fetches.get(group);
    if (current !== undefined) {
      current.offeredBy = offeredBy;
      current.offered = atLeast;
      return false;
    }
    if (this.#fetches.size >= this.#settings.limits.snapshotFetchesMax) {
      const stuck = [...this.#fetches.values()].find((fetch) => this.#isCutOff(fetch));
      if (stuck === undefined) return false;
      this.#giveUp(stuck);
    }
    const wanted = { group, atLeast, offeredBy, offered: atLeast, failed: [] };
    const transfer = this.#transferFrom(this.#senderFor(wanted) ?? offeredBy);
    const install = this.#ports.stateStorage.install(group);
    const received = { progress: undefined, isAmidChanges: false, loaded: new Map<string, StateRecord>() };
    const fetch = { ...wanted, ...received, install, receivedBytes: 0, transfer, isWriting: false };
    this.#fetches.set(group, fetch);
    this.#retainLogs(fetch);
    this.#ask(fetch);
    return true;
  }

  /** Undefined when nobody is left. */
  #senderFor({ group, offeredBy, failed }: Pick<Fetch, 'group' | 'offeredBy' | 'failed'>): NodeId | undefined {
    const able = this.#host.othersOf(group).filter((member) => this.#host.isAlive(member) && !failed.includes(member));
    return able.find((member) => member !== offeredBy) ?? able[0];
  }

  #transferFrom(from: NodeId): Transfer {
    this.#lastTransfer += 1;
    const sender = { from, incarnation: this.#host.incarnationOf(from) };
    return { number: this.#lastTransfer, ...sender, part: 0, checksum: 0, asked: 0, waiting: new Map(), idleRounds: 0 };
  }

  #retainLogs({ group, progress, atLeast }: Fetch): void {
    const index = progress?.index ?? atLeast;
    for (const member of this.#host.othersOf(group)) this.#host.send(member, { type: 'snapshot-retain', group, index });
  }

  /** For what the window has room for. The first part opens the transfer, and comes alone. */
  #ask({ group, atLeast, progress, isAmidChanges, transfer }: Fetch): void {
    const end = transfer.part === 0 ? 1 : transfer.part + SNAPSHOT_WINDOW;
    const request = { type: 'snapshot-request', group, transfer: transfer.number, atLeast } as const;
    for (let part = transfer.asked; part < end; part += 1) {
      const resume = part === 0 && !isAmidChanges ? progress : undefined;
      if (!transfer.waiting.has(part)) this.#host.send(transfer.from, { ...request, part, resume });
    }
    transfer.asked = end;
  }

  #fetchOf(from: NodeId, { group, transfer }: Pick<Part, 'group' | 'transfer'>): Fetch | undefined {
    const fetch = this.#fetches.get(group);
    return fetch?.transfer.number === transfer && fetch.transfer.from === from ? fetch : undefined;
  }

  onPart(from: NodeId, part: Part): void {
    const fetch = this.#fetchOf(from, part);
    if (fetch === undefined || part.part < fetch.transfer.part || part.part >= fetch.transfer.asked) return;
    fetch.transfer.waiting.set(part.part, part);
    this.#takeNext(fetch);
  }

  #takeNext(fetch: Fetch): void {
    const { transfer } = fetch;
    const part = transfer.waiting.get(transfer.part);
    if (part === undefined || fetch.isWriting) return;
    transfer.waiting.delete(part.part);
    if (part.part === 0) this.#resumeAt(fetch, part.index);
    const isChanges = part.isChanges === true;
    const { index = part.index, lastKey = new Uint8Array() } = fetch.progress ?? {};
    const isOfPosition = part.index >= fetch.atLeast && (isChanges ? part.index >= index : part.index === index);
    const isIntact = part.checksum === checksumAfter(transfer.checksum, part.records) && this.#isStorable(part);
    if (!isOfPosition || !isIntact) {
      this.#askAnother(fetch);
      return;
    }
    transfer.part += 1;
    transfer.checksum = part.checksum;
    transfer.idleRounds = 0;
    fetch.failed = [];
    fetch.isWriting = true;
    fetch.isAmidChanges = isChanges;
    const last = part.records.at(-1)?.key;
    if (last === undefined && !isChanges) {
      this.#finish(fetch, part);
      return;
    }
    // A sender that resumes sends the changes up to this key only, so it must be the highest one that was written.
    const isHighest = last !== undefined && compareKey(last, lastKey) > 0;
    fetch.progress = { index: part.index, lastKey: isHighest ? copyBytes(last) : lastKey };
    this.#write(fetch, part);
  }

  #isStorable({ group, records }: Part): boolean {
    const applied = this.#host.applied(group);
    return areStorable(records, (record) => record.value && applied?.checkSnapshotRecord(record));
  }

  /** What an earlier sender gave stays if this one has the same position. */
  #resumeAt(fetch: Fetch, index: number): void {
    if (fetch.progress === undefined || (fetch.progress.index === index && !fetch.isAmidChanges)) return;
    this.#discard(fetch);
    fetch.install = this.#ports.stateStorage.install(fetch.group);
    fetch.progress = undefined;
    fetch.isAmidChanges = false;
    fetch.loaded.clear();
    fetch.receivedBytes = 0;
  }

  #write(fetch: Fetch, { records, isChanges }: Part): void {
    const { clock } = this.#ports;
    // Changes take the place of log entries, so they count neither as copied bytes nor against the rate limit.
    const bytes = isChanges === true ? 0 : recordBytes(records);
    this.#receivedBytes.add(bytes);
    fetch.receivedBytes += bytes;
    for (const record of records) {
      if (isReadOnDemand(record) && fetch.group !== METADATA_GROUP) continue;
      const { key, value } = record;
      if (value === undefined) fetch.loaded.delete(bytesToMapKey(key));
      else fetch.loaded.set(bytesToMapKey(key), { key: copyBytes(key), value: copyBytes(value) });
    }
    const refillMs = (1000 * bytes) / this.#settings.limits.snapshotBytesPerSecond;
    const goOn = (): void => {
      if (this.#fetches.get(fetch.group) !== fetch) return;
      fetch.isWriting = false;
      this.#ask(fetch);
      this.#takeNext(fetch);
    };
    fetch.install.add(records, () => {
      // The bucket does not refill while a part is written: a node whose disk or processor is busy takes less.
      const nowMs = clock.monotonicMs();
      this.#refilledMs = Math.max(this.#refilledMs, nowMs) + refillMs;
      clock.setTimer(this.#refilledMs - nowMs, goOn);
    });
  }

  #finish(fetch: Fetch, { index, proof }: Part): void {
    const { group, atLeast, install } = fetch;
    const loaded = [...fetch.loaded.values()].sort((a, b) => compareKey(a.key, b.key));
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

  /** One that has sent something may be asked again, and may well have the same position. */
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
    for (const fetch of this.#fetches.values()) {
      this.#retainLogs(fetch);
      const { transfer } = fetch;
      if (fetch.isWriting || this.#host.isDelayed(transfer.from)) continue;
      transfer.idleRounds += 1;
      const isForgotten =
        this.#host.incarnationOf(transfer.from) !== transfer.incarnation || transfer.idleRounds > snapshotIdleRoundsMax;
      // While nobody else is in reach it may be this node that is cut off, and the sender keeps its view.
      if (isForgotten || (this.#isCutOff(fetch) && this.#senderFor(fetch) !== undefined)) {
        this.#askAnother(fetch);
      } else if (transfer.idleRounds % snapshotRepeatRounds === 0) {
        transfer.asked = transfer.part;
        this.#ask(fetch);
      }
    }
  }

  /** A sender that is suspected by mistake goes on sending. */
  #isCutOff({ transfer, isWriting }: Fetch): boolean {
    return !isWriting && transfer.idleRounds > 1 && !this.#host.isAlive(transfer.from);
  }

  /** A state that is still needed is offered again. */
  #giveUp(fetch: Fetch): void {
    this.#discard(fetch);
    this.#fetches.delete(fetch.group);
  }

  #discard({ install }: Fetch): void {
    mark('snapshot-given-up');
    this.#givenUp.add(1);
    install.abort();
  }

  /** The group's replica here ends: so does its fetch. */
  forget(group: GroupId): void {
    this.#fetches.get(group)?.install.abort();
    this.#fetches.delete(group);
  }

  close(): void {
    for (const group of this.#fetches.keys()) this.forget(group);
  }
}
