/**
 * The second phase of two-phase commit: tells groups the fate of their intents, and cleans up after coordinators that
 * could not.
 *
 * 1. The fates that become known in one turn go to each group in one `finish`, which is repeated while it leaves parts.
 * 2. Home deletes a commit record with `forget` after the participant has applied the intent. Nobody waits for that, so
 *    the records of many transactions share an entry.
 * 3. Home's leader repeats the `finish` of a stale commit record, unless it is about to forget that record.
 * 4. A participant's leader asks home to `resolve` a stale intent, and finishes it accordingly. So an abort is never
 *    repeated.
 * 5. The intents of a wide transaction are often stale before it ends, and rules 3 and 4 would triple its finishes. So
 *    if one turn has that many finishes, each is left to do its work until it is answered or times out.
 * 6. If this node leads all participants of a lone transaction, and nothing waits there, the finishes wait for the
 *    node's next request, for at most `DELAY_MS_MAX`. They then share its sync, and often its entries.
 *
 * State: the fates to send, the commit records to forget, and the requests of rules 3 to 5 in flight. All of it is
 * volatile.
 */
import type { CancelTimer, GroupId, GroupReply, Version } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import type { Fates, IntentId, TwoPhaseCommand } from '@kvorum/common/internal';
import { INTENTS_PER_GROUP_MAX, NARROW, PARTS_HOME } from '@kvorum/common/internal';
import { mark } from '../../support/marks.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import { nodeRequest, soleOutcome } from '../../messages/sole-command.ts';
import type { CommitRecord } from '../../state/intents/decision-table.ts';
import { decisionsOf } from '../../state/intents/decision-table.ts';
import type { TransactionHost } from './transaction-host.ts';

type HomeRecord = CommitRecord & { readonly home: GroupId };
/** An intent without a commit record is dropped. */
export type Fate = HomeRecord | IntentId;

/**
 * Applied commit records are forgotten after this many heartbeat rounds, or in the next round if there are this many of
 * them.
 */
export const FORGET_ROUNDS = 15;
const FORGET_RECORDS = 256;
/** From this round on, they are forgotten along with the next finishes, which saves their sync. */
const FORGET_ALONG_ROUNDS = 10;
/** Enough for a client on the same network to get its reply, and to send its next transaction. */
const DELAY_MS_MAX = 10;

export class Finisher {
  /** Whether finishes wait under rule 6. `sendDelayed` must then precede the admission of any request. */
  isDelaying = false;
  readonly #host: TransactionHost;
  readonly #fates: Fate[] = [];
  /** Whether the fates leave at the end of this turn. */
  #isDue = false;
  /** Defined while the fates wait under rule 6. */
  #cancelDelay: CancelTimer | undefined;
  /** The commit records whose intent is applied, by its name. */
  readonly #applied = new Map<string, HomeRecord>();
  #roundsUnforgotten = 0;
  readonly #inFlight = new Set<string>();
  /** The names of the intents whose finish is in flight under rule 5. */
  readonly #finishing = new Set<string>();

  constructor(host: TransactionHost) {
    this.#host = host;
  }

  commit(home: GroupId, { group, revision, decidedAt, timeMs }: CommitRecord): void {
    this.#queue({ home, group, revision, decidedAt, timeMs });
  }

  abort(intent: IntentId): void {
    this.#queue(intent);
  }

  /** Whether the intent needs neither a second finish nor a `resolve` for now (rule 5). */
  isFinishing(intent: IntentId): boolean {
    return this.#finishing.has(nameOf(intent));
  }

  /** Drops the intent before whatever this node sends to its group next. */
  abortAtOnce({ group, revision }: IntentId, done?: (reply: GroupReply) => void): void {
    this.#finish(group, { commit: [], abort: [revision] }, 0, done);
  }

  /** Calls `done` when each group has finished its parts, or has failed to answer. */
  finishParts(fates: readonly Fate[], done: () => void): void {
    const batches = batchesOf(fates, ({ group }) => group);
    let left = batches.length;
    if (left === 0) done();
    for (const batch of batches) {
      // Rule 3 would double the pace.
      const name = `finish ${PARTS_HOME} ${batch[0].group}`;
      this.#inFlight.add(name);
      this.#finishAll(batch[0].group, batch, () => {
        this.#inFlight.delete(name);
        left -= 1;
        if (left === 0) done();
      });
    }
  }

  onHeartbeatRound(): void {
    for (const replica of this.#host.replicas.values()) {
      if (replica.staleUpTo === 0 || !replica.serves) continue;
      this.#repeatCommits(replica);
      this.#resolveIntents(replica);
    }
    if (this.#applied.size > 0) this.#roundsUnforgotten += 1;
    if (this.#roundsUnforgotten >= FORGET_ROUNDS || this.#applied.size >= FORGET_RECORDS) this.#forget();
  }

  /** Rules 1 and 6. */
  #queue(fate: Fate): void {
    this.#fates.push(fate);
    if (this.#isDue) return;
    const { clock } = this.#host;
    if (this.#host.mayDelayFinish(fate.group)) {
      this.isDelaying = true;
      this.#cancelDelay ??= clock.setTimer(DELAY_MS_MAX, () => this.sendDelayed());
      return;
    }
    this.#endDelay();
    this.#isDue = true;
    clock.defer(() => this.#sendFates());
  }

  /** Sends the finishes that wait under rule 6, ahead of whatever this node sends to their groups next. */
  sendDelayed(): void {
    if (!this.isDelaying) return;
    this.#endDelay();
    this.#sendFates();
  }

  #endDelay(): void {
    this.isDelaying = false;
    this.#cancelDelay?.();
    this.#cancelDelay = undefined;
  }

  #sendFates(): void {
    this.#isDue = false;
    const batches = batchesOf(this.#fates.splice(0), ({ group }) => group);
    if (this.#roundsUnforgotten >= FORGET_ALONG_ROUNDS) this.#forget();
    for (const batch of batches) {
      if (batches.length < NARROW.partitionsMax) this.#finishAll(batch[0].group, batch);
      else this.#finishWide(batch[0].group, batch);
    }
  }

  /** Rule 5. */
  #finishWide(group: GroupId, fates: readonly Fate[]): void {
    const names = fates.map(nameOf);
    for (const name of names) this.#finishing.add(name);
    this.#finishAll(group, fates, () => {
      for (const name of names) this.#finishing.delete(name);
    });
  }

  #finishAll(group: GroupId, fates: readonly Fate[], done?: () => void): void {
    const commits = fates.filter((fate) => 'home' in fate);
    const aborts = fates.filter((fate) => !('home' in fate));
    const after = Math.max(0, ...commits.map(({ decidedAt }) => decidedAt));
    const decisions = decisionsOf(commits);
    this.#finish(group, { commit: revisionsOf(commits), abort: revisionsOf(aborts), decisions }, after, (reply) => {
      if (soleOutcome(reply).type === 'settled')
        for (const record of commits) this.#applied.set(nameOf(record), record);
      done?.();
    });
  }

  /**
   * `after` is the latest decision, so that later writes of the group have higher revisions than all of the
   * transaction.
   */
  #finish(
    group: GroupId,
    { commit, abort, decisions }: Fates,
    after: Version,
    done?: (reply: GroupReply) => void,
  ): void {
    this.#send(group, { type: 'finish', key: NO_KEY, commit, abort, decisions }, after, (reply) => {
      const left = soleOutcome(reply);
      if (left.type === 'settled' && left.commit.length + left.abort.length > 0) this.#finish(group, left, after, done);
      else done?.(reply);
    });
  }

  /** Rule 2. */
  #forget(): void {
    const records = [...this.#applied.values()];
    this.#applied.clear();
    this.#roundsUnforgotten = 0;
    for (const batch of batchesOf(records, ({ home, group }) => `${home} ${group}`)) {
      const [{ home, group }] = batch;
      // The records are stale by now, and rule 3 would repeat their finish during a slow commit.
      const name = `finish ${home} ${group}`;
      const isOwner = !this.#inFlight.has(name);
      this.#inFlight.add(name);
      this.#send(home, { type: 'forget', key: NO_KEY, group, revisions: revisionsOf(batch) }, 0, () => {
        if (isOwner) this.#inFlight.delete(name);
      });
    }
  }

  /** Rule 3. */
  #repeatCommits({ group: home, applied, staleUpTo }: GroupReplica): void {
    const records = applied.coordination?.decisions.commits ?? [];
    const stale = [...records].filter(
      (record) => record.decidedAt <= staleUpTo && !this.#applied.has(nameOf(record)) && !this.isFinishing(record),
    );
    for (const batch of batchesOf(stale, ({ group }) => group)) {
      const [{ group }] = batch;
      this.#unlessInFlight(`finish ${home} ${group}`, (done) => {
        mark('finish-repeated');
        const commits = batch.map((record) => ({ ...record, home }));
        this.#finishAll(group, commits, done);
      });
    }
  }

  /** Rule 4. */
  #resolveIntents({ group, applied, staleUpTo }: GroupReplica): void {
    const stale = [...(applied.coordination?.intents.all ?? [])].filter(({ revision }) => revision <= staleUpTo);
    for (const intents of batchesOf(stale, ({ home, isPart }) => `${home} ${isPart}`)) {
      const [{ home, isPart }] = intents;
      const kind = isPart ? 'part' : undefined;
      this.#unlessInFlight(`resolve ${home} ${group} ${isPart}`, (done) => {
        this.#send(home, { type: 'resolve', key: NO_KEY, group, kind, intents }, 0, (reply) => {
          const fates = soleOutcome(reply);
          if (fates.type !== 'settled' || reply.type !== 'results') return done();
          mark('intent-resolved');
          this.#finish(group, fates, reply.served.revision, done);
        });
      });
    }
  }

  #unlessInFlight(name: string, start: (done: () => void) => void): void {
    if (this.#inFlight.has(name)) return;
    this.#inFlight.add(name);
    start(() => this.#inFlight.delete(name));
  }

  #send(group: GroupId, command: TwoPhaseCommand, after: Version, done?: (reply: GroupReply) => void): void {
    this.#host.sendToLeader(nodeRequest(group, command, after), { reply: (reply) => done?.(reply) });
  }
}

function nameOf({ group, revision }: IntentId): string {
  return `${group} ${revision}`;
}

function revisionsOf(intents: readonly IntentId[]): Version[] {
  return intents.map(({ revision }) => revision);
}

/** Groups the items by key, in lists that fit into one command. */
function batchesOf<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): [Item, ...Item[]][] {
  const batches: [Item, ...Item[]][] = [];
  const open = new Map<unknown, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    const batch = open.get(key);
    if (batch !== undefined && batch.length < INTENTS_PER_GROUP_MAX) batch.push(item);
    else {
      const next: [Item, ...Item[]] = [item];
      batches.push(next);
      open.set(key, next);
    }
  }
  return batches;
}
