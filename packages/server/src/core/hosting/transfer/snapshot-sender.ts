/**
 * Sends replica snapshots: a group's applied state, for a replica that cannot catch up from the log. Any member can
 * send one, part by part as the receiver requests them (snapshot-source.ts). All members keep their logs from the
 * transfer's position on, because any of them may be the leader when it ends.
 *
 * That position stays fixed after a change of members, and once the changes outrun the transfer. The logs then
 * grow in memory, and one beyond `retainedForSnapshotBytesMax` is trimmed regardless.
 *
 * A transfer whose log was trimmed ends with a comparison, and with another if that happens again. A comparison may
 * therefore queue far more changes: up to half of the log's limit, in addition to the log. It then ends under any
 * bursts of writes that fit this queue, if the receiver takes changes faster on average than the group makes them.
 *
 * State: by receiver and group, the transfer in flight and the position from which the log is kept. Invariants: only a
 * part with changes raises the position of a transfer; the changes that all transfers have queued stay within
 * `#queuedBytesMax`.
 */
import type { Counter, GroupId, Metrics, NodeId, Settings } from '@kvorum/common';
import { equalBytes, nodeName } from '@kvorum/common';
import { mark } from '../../support/marks.ts';
import type { PeerMessage, PeerMessageOf } from '../../messages/peer-protocol.ts';
import { SNAPSHOT_WINDOW } from '../../messages/peer-protocol.ts';
import { installedRecord, isInstalledRecord } from '../../state/group-state.ts';
import { Prefetcher } from '../../storage/prefetcher.ts';
import type { Scrub } from '../../storage/scrub.ts';
import type { AppliedStateStorage, StateMutation, StateRecord } from '../../storage/storage-ports.ts';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { LogState } from '../../replication/applied-view.ts';
import { Comparison } from './comparison.ts';
import { partBytesWithin } from './part-sizer.ts';
import type { Part } from './parts.ts';
import { checksumAfter, copiedBytesOf, isLast } from './parts.ts';
import type { Position } from './snapshot-source.ts';
import { SnapshotSource } from './snapshot-source.ts';

export interface SenderHost {
  /** Without it, damage that a transfer meets stops the node. */
  readonly scrub?: Pick<Scrub, 'onDamage'> | undefined;
  send(to: NodeId, message: PeerMessage): void;
  /** Whether messages to or from the peer may still be queued on a slow link. Such a round is not idle. */
  isDelayed(node: NodeId): boolean;
  /** The applied state of this node's replica of the group, if it has one. */
  applied(group: GroupId): LogState | undefined;
}

interface Sending {
  readonly to: NodeId;
  readonly group: GroupId;
  readonly transfer: number;
  readonly applied: LogState;
  readonly source: SnapshotSource;
  readonly prefetcher: Prefetcher;
  /** Undefined unless the transfer began on top of records that the receiver had kept. */
  readonly comparison: Comparison | undefined;
  /** The parts that were requested and are not read yet, with their sizes. A size of 0 stands for one chunk. */
  readonly wanted: Map<number, number>;
  /** The most recent parts, kept in case they are requested again. */
  readonly parts: Part[];
  idleRounds: number;
}

interface Retained {
  readonly to: NodeId;
  readonly group: GroupId;
  readonly index: number;
  idleRounds: number;
}

export class SnapshotSender {
  readonly #storage: AppliedStateStorage;
  readonly #host: SenderHost;
  readonly #settings: Settings;
  readonly #sentBytes: Counter;
  readonly #sending = new Map<string, Sending>();
  readonly #retained = new Map<string, Retained>();

  constructor(storage: AppliedStateStorage, host: SenderHost, settings: Settings, metrics: Metrics) {
    this.#storage = storage;
    this.#host = host;
    this.#settings = settings;
    this.#sentBytes = metrics.counter('snapshot_bytes_total', { direction: 'sent' });
  }

  /** The transfers that still read the storage. @internal */
  get names(): string[] {
    const reading = [...this.#sending.values()].filter((sending) => !isRead(sending));
    return reading.map(({ group, to, transfer }) => `transfer ${transfer} of group ${group} to ${nodeName(to)}`);
  }

  /** The lowest log position from which a receiver will continue; Infinity if there is none. */
  retainFrom(group: GroupId): number {
    let index = Infinity;
    for (const retained of this.#retained.values())
      if (retained.group === group) index = Math.min(index, retained.index);
    return index;
  }

  onRetain(from: NodeId, { group, index }: PeerMessageOf<'snapshot-retain'>): void {
    this.#retained.set(`${from}/${group}`, { to: from, group, index, idleRounds: 0 });
  }

  onRequest(from: NodeId, request: PeerMessageOf<'snapshot-request'>): void {
    const { group, transfer, part } = request;
    const known = this.#sending.get(`${from}/${group}`);
    // Ignore a late request of a transfer that the receiver has abandoned.
    if (known !== undefined && transfer < known.transfer) return;
    const sending = known?.transfer === transfer ? known : this.#open(from, request);
    if (sending === undefined) {
      this.#host.send(from, { type: 'snapshot-lost', group, transfer });
      return;
    }
    sending.idleRounds = 0;
    if (part >= nextPart(sending) + SNAPSHOT_WINDOW) return;
    sending.wanted.set(part, request.bytes ?? 0);
    this.#sendWanted(sending);
  }

  onInventory(from: NodeId, list: PeerMessageOf<'snapshot-inventory'>): void {
    const sending = this.#sending.get(`${from}/${list.group}`);
    if (sending?.transfer !== list.transfer) return;
    sending.comparison?.add(list);
    this.#sendWanted(sending);
  }

  /** A flush is on disk, and the group's replica has not been told yet. The group's transfers follow it. */
  onFlushed({ group, records }: StateMutation): void {
    const all = [...this.#sending.values()];
    for (const sending of all) {
      if (sending.group !== group || isRead(sending)) continue;
      const { source } = sending;
      // From the position of the first part, the receiver learns whether the transfer resumes an earlier one.
      if (sending.parts.length === 0) this.#addPart(sending, { ...source.position, records: [], isChanges: true });
      const queuedBytes = all.reduce((sum, each) => sum + each.source.queuedBytes, 0);
      const bytesMax = this.#queuedBytesMax(sending) - queuedBytes;
      if (source.follow(records, this.#host.applied(group)?.durableIndex, bytesMax)) mark('snapshot-followed-flush');
    }
  }

  #queuedBytesMax({ comparison }: Sending): number {
    const { flushBytesPerNode, retainedForSnapshotBytesMax } = this.#settings.limits;
    return comparison === undefined ? flushBytesPerNode : Math.max(flushBytesPerNode, retainedForSnapshotBytesMax / 2);
  }

  /**
   * Damage ends only the transfer. Its receiver cannot vote, so stopping this node could cost the group its majority.
   */
  #sendWanted(sending: Sending): void {
    try {
      this.#sendParts(sending);
    } catch (error) {
      if (!(error instanceof CorruptRecord) || this.#host.scrub === undefined) throw error;
      this.#host.scrub.onDamage(error);
      this.#end((each) => each === sending);
    }
  }

  /** Sends the requested parts in order, up to the first that must wait for the disk or for the receiver's list. */
  #sendParts(sending: Sending): void {
    const { to, group, wanted, source, prefetcher, comparison } = sending;
    if (this.#sending.get(`${to}/${group}`) !== sending) return;
    for (const [part, bytes] of [...wanted].sort(([a], [b]) => a - b)) {
      const bytesMax = Math.min(bytes, partBytesWithin(this.#settings.limits, this.#sending.size));
      while (nextPart(sending) <= part && !isRead(sending)) {
        const changes = source.takeChanges();
        if (changes !== undefined) {
          this.#addPart(sending, { ...changes, isChanges: true });
          continue;
        }
        if (comparison?.isOver === false) {
          const differences = comparison.takeDifferences(Math.max(bytesMax, this.#settings.limits.snapshotChunkBytes));
          if (differences === undefined) return;
          this.#addDifferences(sending, differences, comparison.compared);
          continue;
        }
        while (source.needsChunk(bytesMax)) if (prefetcher.read(() => source.readChunk()) === undefined) return;
        this.#addRecords(sending, source.takeRecords(bytesMax));
      }
      wanted.delete(part);
      const answer = sending.parts.find((each) => each.part === part);
      if (answer === undefined) continue;
      this.#sentBytes.add(copiedBytesOf(answer));
      this.#host.send(to, answer);
    }
  }

  /** Opens a transfer. Returns undefined if this node cannot serve it. */
  #open(
    to: NodeId,
    { group, transfer, part, atLeast, resume, kept }: PeerMessageOf<'snapshot-request'>,
  ): Sending | undefined {
    const applied = this.#host.applied(group);
    // A later part belongs to a transfer that was lost in a restart or has timed out.
    if (part !== 0 || applied === undefined || applied.isBeingReplaced) return undefined;
    const index = applied.storedIndex();
    if (index < atLeast || applied.isStoredOutdated === true) return undefined;
    this.#end((sending) => sending.to === to && (sending.group === group || isRead(sending)));
    // The receiver offers to resume only where all members have the same records at one position. A recovery may give a
    // position other entries, and then changes the proof.
    const isInStep = resume?.index === index && (kept === undefined || equalBytes(kept.proof, applied.snapshotProof()));
    const start = isInStep ? Uint8Array.of(...resume.lastKey, 0) : new Uint8Array();
    const source = new SnapshotSource(this.#storage, group, applied, start, this.#settings.limits.snapshotChunkBytes);
    const prefetcher = new Prefetcher(this.#storage, () => this.#sendWanted(sending), true);
    const comparison = kept === undefined || isInStep ? undefined : new Comparison(source, prefetcher);
    const begun = { wanted: new Map<number, number>(), parts: [], idleRounds: 0 };
    const sending: Sending = { to, group, transfer, applied, source, prefetcher, comparison, ...begun };
    // An empty part of differences asks the receiver for its lists.
    if (comparison !== undefined) this.#addDifferences(sending, [], 0);
    this.#sending.set(`${to}/${group}`, sending);
    return sending;
  }

  /** Adds records to the transfer. Throws CorruptRecord, so that corruption never spreads to another replica. */
  #addRecords(sending: Sending, read: readonly StateRecord[]): void {
    const { applied, source } = sending;
    const { index, proof } = source.position;
    const live = read.filter(({ value }) => value !== undefined);
    for (const record of live) applied.checkSnapshotRecord(record);
    // An empty part ends the transfer, and silence times it out, so a run of tombstones is answered with the installed
    // record. The receiver writes that record itself at the end, and no key is lower, so a transfer that resumes after
    // it misses nothing.
    const isAllDeleted = live.length === 0 && read.length > 0;
    const records = isAllDeleted ? [installedRecord(proof)] : live.filter((record) => !isInstalledRecord(record));
    // An empty part would be mistaken for the last one.
    if (records.length === 0 && read.length > 0) return;
    this.#addPart(sending, { index, proof, records });
  }

  /** Throws CorruptRecord, like `#addRecords`. */
  #addDifferences(sending: Sending, records: readonly StateRecord[], compared: number): void {
    for (const record of records) if (record.value !== undefined) sending.applied.checkSnapshotRecord(record);
    this.#addPart(sending, { ...sending.source.position, records, compared });
  }

  #addPart(
    sending: Sending,
    { index, proof, records, isChanges, compared }: Position & Pick<Part, 'records' | 'isChanges' | 'compared'>,
  ): void {
    const { group, transfer, parts } = sending;
    const checksum = checksumAfter(parts.at(-1)?.checksum ?? 0, records);
    const part = nextPart(sending);
    const kind = { ...(isChanges && { isChanges }), ...(compared !== undefined && { compared }) };
    parts.push({ type: 'snapshot-part', group, transfer, part, index, proof, checksum, records, ...kind });
    if (parts.length > SNAPSHOT_WINDOW) parts.shift();
  }

  onHeartbeatRound(): void {
    const { snapshotIdleRoundsMax } = this.#settings.timings;
    for (const each of [...this.#sending.values(), ...this.#retained.values()])
      if (!this.#host.isDelayed(each.to)) each.idleRounds += 1;
    this.#end(({ idleRounds }) => idleRounds > snapshotIdleRoundsMax);
    for (const [name, retained] of this.#retained)
      if (retained.idleRounds > snapshotIdleRoundsMax) this.#retained.delete(name);
  }

  /** Ends the transfers of a group whose replica was closed. */
  forget(group: GroupId): void {
    this.#end((sending) => sending.group === group);
  }

  stop(): void {
    this.#end(() => true);
  }

  #end(isOver: (sending: Sending) => boolean): void {
    for (const [name, sending] of this.#sending) {
      if (!isOver(sending)) continue;
      sending.source.close();
      this.#sending.delete(name);
    }
  }
}

function nextPart({ parts }: Sending): number {
  return (parts.at(-1)?.part ?? -1) + 1;
}

/** Whether the transfer's last part has been read. */
function isRead({ parts }: Sending): boolean {
  const last = parts.at(-1);
  return last !== undefined && isLast(last);
}
