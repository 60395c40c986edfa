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
import type { GroupId, GroupReply, PageEntry, Served, Version } from '@kvorum/common';
import { ANY_PAGE, keysWith, PAGE_KEYS_MAX } from '@kvorum/common';
import type { ClientAccount, GroupAddress } from '@kvorum/common/internal';
import { isSaved, Holdings, unlistedAccount } from '@kvorum/common/internal';
import type { ReaderId } from '../../messages/reader-id.ts';
import { readerOfClient } from '../../messages/reader-id.ts';
import { refusal } from '../../messages/replies.ts';
import { storedDiscardFence } from '../../state/attachments/discard-table.ts';
import type { Work } from '../../scheduling/job.ts';
import { Job, sleep, waitFor } from '../../scheduling/job.ts';
import type { ReadClaim, ReadSource } from '../../scheduling/read-scheduler.ts';
import { withoutRetainedPages } from '../../state/attachments/retained-filter.ts';
import { storedApplied } from '../../state/group-state.ts';
import { withLifetime } from '../../state/key-value/key-record.ts';
import { MACHINE_RECORD } from '../../state/state-machine.ts';
import type { Prefetcher } from '../../storage/prefetcher.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { StateRecord, StateSnapshot } from '../../storage/storage-ports.ts';
import type { Responder } from '../../requests/client-endpoint.ts';
import type { FeatureHost } from '../feature-host.ts';

interface Export extends GroupAddress {
  readonly responder: Responder;
  readonly reader: ReaderId;
  readonly job: Job;
  /** The heartbeat rounds since it began to wait for intents, or for credit. */
  waitedRounds: number;
  /** Defined once it has a view. */
  viewName?: string;
  /** Undefined if its client has left. */
  lastReply?: GroupReply;
}

interface PageRead extends ReadClaim {
  attempt(prefetcher: Prefetcher): void;
}

/** Enough for the intents of a failed coordinator to be resolved. */
const BLOCKED_ROUNDS_MAX = 10;
/** The additional wait while a large transaction is open. */
const PART_ROUNDS_MAX = 300;

const NO_SPACE = 'the disk of this node has no space for the flush that a backup needs; free some disk space';
const CLOSED = refusal('unavailable', 'this node closed its replicas during the export; retry later');

export class Exports {
  readonly #host: FeatureHost;
  readonly #running = new Set<Export>();
  readonly #shares = new Holdings<Export>();
  readonly #source: ReadSource<PageRead> = {
    claimOf: (read) => read,
    attempt: (read, prefetcher) => {
      read.attempt(prefetcher);
      return this.#host.settings.limits.exportPageBytes;
    },
  };

  constructor(host: FeatureHost) {
    this.#host = host;
  }

  /** @internal */
  get viewNames(): string[] {
    return [...this.#running].flatMap(({ viewName }) => viewName ?? []);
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
    const job = new Job(this.#host.clock, {
      run: () => this.#run(one),
      mayGoOn: () => !responder.isAbandoned(),
      onEnd: () => this.#end(one, one.lastReply),
    });
    const one: Export = { group, splits, responder, reader: readerOfClient(account.holder), job, waitedRounds: 0 };
    this.#running.add(one);
    this.#shares.set(one, account.holder);
    responder.onCredit(() => job.wake());
    job.start();
  }

  onHeartbeatRound(): void {
    for (const one of this.#running) {
      one.waitedRounds += 1;
      one.job.wake();
    }
  }

  /** Closes every view, and tells the clients, whose connections may outlive the replicas. */
  stop(): void {
    for (const one of this.#running) {
      one.job.stop();
      this.#end(one, CLOSED);
    }
  }

  #end(one: Export, reply: GroupReply | undefined): void {
    this.#running.delete(one);
    this.#shares.delete(one);
    if (reply !== undefined) one.responder.reply(reply);
  }

  *#run(one: Export): Work {
    const answer = yield* this.#catchUp(one);
    if (answer.type !== 'page') one.lastReply = answer;
    else one.lastReply = (yield* this.#flush(one, answer.served.revision)) ?? (yield* this.#stream(one, answer.served));
  }

  /** Any query will do: the read only ensures that this member has applied every acknowledged write. */
  #catchUp({ group, splits }: Export): Work<GroupReply> {
    const freshness = { floor: undefined, ageMsMax: 0, after: undefined };
    const latest = { type: 'local-read', group, splits, query: ANY_PAGE, ...freshness } as const;
    return waitFor((reply) => this.#host.readOwnReplica(latest, { reply }));
  }

  /** Flushes once the intents up to the revision and all parts have finished. Returns a refusal if it cannot. */
  *#flush(one: Export, revision: Version): Work<GroupReply | undefined> {
    const { flusher, logStorage } = this.#host;
    const { group } = one;
    one.waitedRounds = 0;
    for (;;) {
      if (!(yield* this.#awaitIntents(one, revision))) {
        const message = `group ${group} waits for the outcome of a transaction across partitions; retry later`;
        return refusal('unavailable', message);
      }
      if (logStorage.isFull) return refusal('unavailable', NO_SPACE);
      const lastPart = this.#intentsOf(group)?.lastFinishedPart;
      yield* waitFor((done) => flusher.flushAll(done));
      if (this.#intentsOf(group)?.lastFinishedPart === lastPart) return undefined;
    }
  }

  /** Returns false if the wait has timed out. */
  *#awaitIntents(one: Export, revision: Version): Work<boolean> {
    const listener = { onApplied: (group: GroupId) => group === one.group && one.job.wake() };
    this.#host.applyListeners.add(listener);
    try {
      for (;;) {
        const intents = [...(this.#intentsOf(one.group)?.all ?? [])];
        const hasParts = intents.some(({ isPart }) => isPart);
        if (!hasParts && !intents.some((each) => each.writes.length > 0 && each.revision <= revision)) return true;
        if (one.waitedRounds >= BLOCKED_ROUNDS_MAX + (hasParts ? PART_ROUNDS_MAX : 0)) return false;
        yield* sleep();
      }
    } finally {
      this.#host.applyListeners.delete(listener);
    }
  }

  #intentsOf(group: GroupId) {
    return this.#host.replicas.get(group)?.applied.coordination?.intents;
  }

  /** Sends what the storage has now, and returns the last reply. */
  *#stream(one: Export, { node, ballot }: Served): Work<GroupReply> {
    const { replicas, stateStorage } = this.#host;
    const { group } = one;
    const replica = replicas.get(group);
    if (replica?.hasState !== true || replica.applied.isBeingReplaced)
      return refusal('unavailable', `group ${group} is installing a snapshot; retry later`);
    const { applied } = replica;
    if (applied.splits !== one.splits)
      return refusal('wrong-group', `group ${group} was split before its export began`);
    const { revision } = storedApplied(group, stateStorage);
    const { logMs } = applied;
    const entryOf = (record: StateRecord): PageEntry => {
      const entry = applied.entryOf(record);
      return entry.deadlineMs === undefined ? entry : withLifetime(entry, { deadlineMs: entry.deadlineMs }, logMs);
    };
    const isNotRetained = withoutRetainedPages(storedDiscardFence({ group, storage: stateStorage }));
    const entriesOf = (records: readonly StateRecord[]): PageEntry[] =>
      records.map(entryOf).filter((entry) => isSaved(entry.key) && isNotRetained(entry));
    const view = stateStorage.snapshot(group, keysWith(Uint8Array.of(MACHINE_RECORD)));
    one.viewName = `an export of group ${group} at revision ${revision}`;
    try {
      return yield* this.#sendPages(one, view, entriesOf, { node, ballot, revision });
    } finally {
      view.close();
    }
  }

  /**
   * Sends one page per turn, so that other work can run. A read that finds only tombstones sends an empty page, so that
   * the client does not time out.
   */
  *#sendPages(
    one: Export,
    view: StateSnapshot,
    entriesOf: (records: readonly StateRecord[]) => PageEntry[],
    served: Served,
  ): Work<GroupReply> {
    const { clock, settings } = this.#host;
    const { group, responder } = one;
    let unsent: readonly StateRecord[] = [];
    for (;;) {
      one.waitedRounds = 0;
      while (responder.credit === 0) {
        if (one.waitedRounds > settings.timings.exportIdleRoundsMax)
          return refusal('unavailable', `the export of group ${group} timed out because the client stopped reading`);
        yield* sleep();
      }
      const next = () => (unsent.length > 0 ? unsent : view.next(settings.limits.exportPageBytes, new SkipBudget()));
      const records = yield* this.#readInTurn(one, next);
      if (records.length === 0) return { type: 'revision', served };
      const live = records.filter(({ value }) => value !== undefined);
      const entries = entriesOf(live.slice(0, PAGE_KEYS_MAX));
      unsent = live.slice(PAGE_KEYS_MAX);
      responder.push({ type: 'page', entries, count: entries.length, next: undefined, served });
      yield* waitFor((resume) => clock.defer(resume));
    }
  }

  /** Reads when the scheduler gives the client its turn. What follows, up to the next wait, is charged to it too. */
  #readInTurn<Result extends object>({ reader, job }: Export, read: () => Result): Work<Result> {
    return waitFor((resume) => {
      const attempt = (prefetcher: Prefetcher): void => {
        const result = job.isRunning ? prefetcher.read(read) : undefined;
        if (result !== undefined) resume(result);
      };
      this.#host.readScheduler.run(this.#source, { reader, isRange: true, operations: 1, attempt });
    });
  }
}
