/**
 * Exports all keys and values of a group for backups, as pages at one revision, while writes continue. The pages come
 * from a view of the storage, so this member first catches up with all acknowledged writes and then flushes. An intent
 * may belong to an acknowledged transaction, so the export also waits for the intents that exist at its start. The
 * parts of a large transaction finish one by one, so it waits for all parts, and flushes again if one has finished
 * during the flush.
 *
 * State: the exports in flight. Invariant: a view is closed once its client has finished, disconnected or stopped
 * reading, because an open view keeps its disk space in use.
 */
import type { GroupId, GroupReply, PageEntry, Served } from '@kvorum/common';
import { ANY_PAGE, keysWith, PAGE_KEYS_MAX } from '@kvorum/common';
import type { ClientAccount, GroupAddress } from '@kvorum/common/internal';
import { isSaved, Holdings, unlistedAccount } from '@kvorum/common/internal';
import type { ReaderId } from '../../messages/reader-id.ts';
import { readerOfClient } from '../../messages/reader-id.ts';
import { refusal } from '../../messages/replies.ts';
import { storedDiscardFence } from '../../state/attachments/discard-table.ts';
import type { LogState } from '../../replication/applied-view.ts';
import type { ReadSource } from '../../scheduling/read-scheduler.ts';
import { withoutRetainedPages } from '../../state/attachments/retained-filter.ts';
import { storedApplied } from '../../state/group-state.ts';
import { withLifetime } from '../../state/key-value/key-record.ts';
import { MACHINE_RECORD } from '../../state/state-machine.ts';
import type { Prefetcher } from '../../storage/prefetcher.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { StateRecord, StateSnapshot } from '../../storage/storage-ports.ts';
import type { Responder } from '../../requests/client-endpoint.ts';
import type { FeatureHost } from '../feature-host.ts';

interface Export {
  readonly group: GroupId;
  readonly served: Served;
  readonly view: StateSnapshot;
  readonly reader: ReaderId;
  readonly entryOf: (record: StateRecord) => PageEntry;
  readonly isNotRetained: (entry: PageEntry) => boolean;
  readonly responder: Responder;
  /** The records that were read and not sent yet. */
  records: readonly StateRecord[];
  /** The heartbeat rounds since the client last had credit. */
  idleRounds: number;
  /** Whether the scheduler has its next page. */
  isReading: boolean;
}

/** An export that waits for the intents up to `served.revision`. */
interface Blocked extends GroupAddress {
  readonly served: Served;
  readonly responder: Responder;
  readonly reader: ReaderId;
  roundsLeft: number;
  partRoundsLeft: number;
}

/** Enough for the intents of a failed coordinator to be resolved. */
const BLOCKED_ROUNDS_MAX = 10;
/** The additional wait while a large transaction is open. */
const PART_ROUNDS_MAX = 300;

const NO_SPACE = 'the disk of this node has no space for the flush that a backup needs; free some disk space';
const CLOSED = refusal('unavailable', 'this node closed its replicas during the export; retry later');

export class Exports {
  readonly #host: FeatureHost;
  /** All exports, including those that have no view yet. */
  readonly #shares = new Holdings<Responder>();
  readonly #open = new Set<Export>();
  readonly #blocked = new Set<Blocked>();
  /** The exports that wait for a flush. */
  readonly #flushing = new Set<Responder>();
  readonly #source: ReadSource<Export> = {
    claimOf: ({ reader }) => ({ reader, isRange: true, operations: 1 }),
    attempt: (one, prefetcher) => {
      this.#sendPage(one, prefetcher);
      return this.#host.settings.limits.exportPageBytes;
    },
  };

  constructor(host: FeatureHost) {
    this.#host = host;
  }

  /** @internal */
  get viewNames(): string[] {
    return Array.from(this.#open, ({ group, served }) => `an export of group ${group} at revision ${served.revision}`);
  }

  /** Pushes pages as the client grants credit; the last reply has the revision. */
  start({ group, splits }: GroupAddress, responder: Responder, account: ClientAccount = unlistedAccount([''])): void {
    if (responder.credit === 0) {
      responder.reply(refusal('bad-request', 'an export is a stream and needs initial credit'));
      return;
    }
    const { exportsMax } = this.#host.settings.limits;
    if (!this.#shares.admits(account.holder, 1, exportsMax)) {
      account.onRefused('bytes');
      responder.reply(
        refusal('busy', `this node has reached its limit of ${exportsMax} concurrent exports; retry later`),
      );
      return;
    }
    this.#shares.set(responder, account.holder);
    const reader = readerOfClient(account.holder);
    const reply = (answer: GroupReply): void => {
      if (answer.type !== 'page') return this.#refuse(responder, answer);
      this.#blocked.add({
        group,
        splits,
        served: answer.served,
        responder,
        reader,
        roundsLeft: BLOCKED_ROUNDS_MAX,
        partRoundsLeft: PART_ROUNDS_MAX,
      });
      this.onApplied(group);
    };
    // Any query will do: the read only ensures that this member has applied every acknowledged write.
    const latest = {
      type: 'local-read',
      group,
      splits,
      query: ANY_PAGE,
      floor: undefined,
      ageMsMax: 0,
      after: undefined,
    } as const;
    this.#host.readOwnReplica(latest, { reply });
  }

  /** Resumes the exports whose intents have finished. @internal */
  onApplied(group: GroupId): void {
    if (this.#blocked.size === 0) return void this.#host.applyListeners.delete(this);
    this.#host.applyListeners.add(this);
    if (this.#hasParts(group)) return;
    const intents = this.#stateOf(group)?.coordination?.intents.all ?? [];
    const oldest = [...intents].find(({ writes }) => writes.length > 0);
    for (const one of this.#blocked) {
      if (one.group !== group || (oldest !== undefined && oldest.revision <= one.served.revision)) continue;
      this.#blocked.delete(one);
      this.#flush(one);
    }
  }

  #stateOf(group: GroupId): LogState | undefined {
    return this.#host.replicas.get(group)?.applied;
  }

  #hasParts(group: GroupId): boolean {
    return [...(this.#stateOf(group)?.coordination?.intents.all ?? [])].some(({ isPart }) => isPart);
  }

  #flush(one: Blocked): void {
    const { group, responder } = one;
    const lastPart = () => this.#stateOf(group)?.coordination?.intents.lastFinishedPart;
    const before = lastPart();
    if (this.#host.logStorage.isFull) return this.#refuse(responder, refusal('unavailable', NO_SPACE));
    this.#flushing.add(responder);
    this.#host.flusher.flushAll(() => {
      if (!this.#flushing.delete(responder)) return;
      if (lastPart() === before) return this.#begin(one);
      this.#blocked.add(one);
      this.onApplied(group);
    });
  }

  #refuse(responder: Responder, why: GroupReply): void {
    this.#shares.delete(responder);
    responder.reply(why);
  }

  #begin({ group, splits, served: { node, ballot }, responder, reader }: Blocked): void {
    const replica = this.#host.replicas.get(group);
    if (replica?.hasState !== true || replica.applied.isBeingReplaced) {
      this.#refuse(responder, refusal('unavailable', `group ${group} is installing a snapshot; retry later`));
      return;
    }
    const { applied } = replica;
    if (applied.splits !== splits) {
      this.#refuse(responder, refusal('wrong-group', `group ${group} was split before its export began`));
      return;
    }
    const view = this.#host.stateStorage.snapshot(group, keysWith(Uint8Array.of(MACHINE_RECORD)));
    const { revision } = storedApplied(group, this.#host.stateStorage);
    const { logMs } = applied;
    const entryOf = (record: StateRecord): PageEntry => {
      const entry = applied.entryOf(record);
      return entry.deadlineMs === undefined ? entry : withLifetime(entry, { deadlineMs: entry.deadlineMs }, logMs);
    };
    const discardedBefore = storedDiscardFence({ group, storage: this.#host.stateStorage });
    const one: Export = {
      group,
      served: { node, ballot, revision },
      view,
      reader,
      entryOf,
      isNotRetained: withoutRetainedPages(discardedBefore),
      responder,
      records: [],
      idleRounds: 0,
      isReading: false,
    };
    this.#open.add(one);
    responder.onCredit(() => this.#push(one));
    this.#push(one);
  }

  /** Sends one page per turn, so that other work can run. */
  #push(one: Export): void {
    if (!this.#isWanted(one) || one.isReading || one.responder.credit === 0) return;
    one.idleRounds = 0;
    one.isReading = true;
    this.#host.readScheduler.run(this.#source, one);
  }

  /** Ends the export if its client has left. */
  #isWanted(one: Export): boolean {
    if (this.#open.has(one) && one.responder.isAbandoned()) this.#end(one);
    return this.#open.has(one);
  }

  /**
   * Reads and sends the next page. A read that finds only tombstones sends an empty page, so that the client does not
   * time out.
   */
  #sendPage(one: Export, prefetcher: Prefetcher): void {
    const { responder, view, served } = one;
    if (!this.#isWanted(one)) return;
    const nextPart = (): readonly StateRecord[] =>
      view.next(this.#host.settings.limits.exportPageBytes, new SkipBudget());
    const records = one.records.length > 0 ? one.records : prefetcher.read(nextPart);
    if (records === undefined) return;
    if (records.length === 0) {
      this.#end(one);
      responder.reply({ type: 'revision', served });
      return;
    }
    const live = records.filter(({ value }) => value !== undefined);
    const entries = live
      .slice(0, PAGE_KEYS_MAX)
      .map(one.entryOf)
      .filter((entry) => isSaved(entry.key) && one.isNotRetained(entry));
    one.records = live.slice(PAGE_KEYS_MAX);
    responder.push({ type: 'page', entries, count: entries.length, next: undefined, served });
    one.isReading = false;
    this.#host.clock.defer(() => this.#push(one));
  }

  #end(one: Export): void {
    one.view.close();
    this.#open.delete(one);
    this.#shares.delete(one.responder);
  }

  onHeartbeatRound(): void {
    for (const one of this.#blocked) {
      if (one.partRoundsLeft > 0 && this.#hasParts(one.group) && !one.responder.isAbandoned()) one.partRoundsLeft -= 1;
      else one.roundsLeft -= 1;
      if (one.roundsLeft > 0) continue;
      this.#blocked.delete(one);
      const message = `group ${one.group} waits for the outcome of a transaction across partitions; retry later`;
      this.#refuse(one.responder, refusal('unavailable', message));
    }
    for (const one of this.#open) {
      if (!one.isReading) one.idleRounds += 1;
      if (one.idleRounds <= this.#host.settings.timings.exportIdleRoundsMax) continue;
      this.#end(one);
      one.responder.reply(
        refusal('unavailable', `the export of group ${one.group} timed out because the client stopped reading`),
      );
    }
  }

  /** Closes every view, and tells the clients, whose connections may outlive the replicas. */
  stop(): void {
    for (const responder of this.#flushing) this.#refuse(responder, CLOSED);
    this.#flushing.clear();
    for (const { responder } of this.#blocked) this.#refuse(responder, CLOSED);
    this.#blocked.clear();
    for (const one of this.#open) {
      this.#end(one);
      one.responder.reply(CLOSED);
    }
  }
}
