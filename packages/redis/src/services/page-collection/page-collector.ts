/**
 * The loop that frees the pages of large collections. It runs once for each source of candidates, so that a long search
 * delays no urgent one.
 *
 * 1. Only the chosen gateway collects. The others mark nothing as seen, so a successor visits every partition that has
 *    changed.
 * 2. A partition is due if one of its hidden keys has changed, such as a page, an owner record or a note. It is also
 *    due if any key of a dependency has changed, its last visit left work, or the source finds it overdue. A rare
 *    full pass makes all due, and so does a split.
 * 3. Each partition pauses between its own visits, so one that is unavailable delays no other.
 * 4. Nothing is freed during a restore, which may write pages before their key.
 *
 * State: the revisions and splits seen, the due partitions, the last visit of each, and the candidates that are being
 * settled.
 */
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';
import type { KeyScope } from '@kvorum/common/internal';
import type { CollectorChoice } from './collector-choice.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import { ignoreOutage } from '../cluster/own-cluster.ts';
import type { Revisions } from '../cluster/revisions.ts';

/** `later` asks for another visit of the candidate's partition. */
export type Outcome = 'in-use' | 'done' | 'later';
export type RestoreCheck = () => Promise<boolean>;

/** A collection whose pages may be garbage. */
export interface Candidate {
  readonly id: string;
  settle(isRestoring: RestoreCheck): Outcome | Promise<Outcome>;
}

export interface CandidateSource {
  /** How late the source may learn of a change in a partition that this node does not host. */
  readonly delayMsMax: number;
  /** The pause between two visits of a partition, while the cluster has so many collections in use. */
  pauseMs(inUse: number): number;
  /** The partitions in which a change of a user's key can turn this one's pages into garbage. It may be among them. */
  dependenciesOf?(group: GroupId): Iterable<GroupId>;
  /** The partitions that need a visit although none of their keys has changed. */
  overdueGroups?(): Iterable<GroupId>;
  candidatesIn(group: GroupId): AsyncIterable<Candidate>;
}

interface Dependencies {
  readonly cluster: OwnCluster;
  readonly revisions: Revisions;
  readonly choice: CollectorChoice;
  readonly onError: (error: unknown) => void;
}

interface Visit {
  readonly group: GroupId;
  /** When its search ended; Infinity until then. Its candidates may take longer, and hold up no later visit. */
  endedMs: number;
  inUse: number;
}

const FULL_PASS_MS = 6 * 3_600_000;
const RUNNING_MAX = 64;
/** How long the candidates of a visit share one answer to whether a restore is running. */
const RESTORE_CHECK_MS = 1000;

export class PageCollector {
  readonly #source: CandidateSource;
  readonly #dependencies: Dependencies;
  readonly #seen: Record<KeyScope, Map<GroupId, Version>> = { all: new Map(), hidden: new Map() };
  readonly #due = new Set<GroupId>();
  readonly #visits = new Map<GroupId, Visit>();
  readonly #running = new Map<string, Promise<void>>();
  readonly #startMs = performance.now();
  #fullPassMs = performance.now() + FULL_PASS_MS;
  #splits = 0;

  constructor(source: CandidateSource, dependencies: Dependencies) {
    this.#source = source;
    this.#dependencies = dependencies;
  }

  /** Visits the partitions that are due. Resolves when their candidates are settled. */
  async tick(): Promise<void> {
    const { cluster, revisions, choice } = this.#dependencies;
    if (cluster.layout === undefined || this.#restedGroups().length === 0 || !(await choice.isSelf())) return;
    // The changes that are known do not wait for a member that is slow to report.
    const refreshed = revisions.refresh(this.#source.delayMsMax);
    await Promise.all([this.#visitDue(), refreshed.then(() => this.#visitDue())]);
  }

  /** Visits the partitions, and returns the number of the cluster's collections that are known to be in use. */
  async pass(groups: readonly GroupId[]): Promise<number> {
    await Promise.all(groups.map((group) => this.#visit(group)));
    await Promise.all(this.#running.values());
    return this.#inUse();
  }

  #inUse(): number {
    return [...this.#visits.values()].reduce((sum, { inUse }) => sum + inUse, 0);
  }

  /** The partitions whose pause is over. */
  #restedGroups(): GroupId[] {
    const endedMsMax = performance.now() - this.#source.pauseMs(this.#inUse());
    const endedMsOf = (group: GroupId): number => this.#visits.get(group)?.endedMs ?? this.#startMs;
    return this.#dependencies.cluster.groups.filter((group) => endedMsOf(group) <= endedMsMax);
  }

  async #visitDue(): Promise<void> {
    this.#markDue();
    const groups = this.#restedGroups().filter((group) => this.#due.has(group));
    if (groups.length > 0) await this.pass(groups);
  }

  #markDue(): void {
    const { cluster } = this.#dependencies;
    if (performance.now() >= this.#fullPassMs || cluster.splits !== this.#splits) {
      this.#splits = cluster.splits;
      this.#fullPassMs = performance.now() + FULL_PASS_MS;
      for (const group of cluster.groups) this.#due.add(group);
    }
    for (const group of this.#source.overdueGroups?.() ?? []) this.#due.add(group);
    for (const group of this.#takeChanged('hidden').keys()) this.#due.add(group);
    const changed = this.#takeChanged('all');
    if (changed.size === 0) return;
    for (const group of cluster.groups) {
      const causes = [...(this.#source.dependenciesOf?.(group) ?? [])];
      if (causes.some((cause) => changed.has(cause))) this.#due.add(group);
    }
  }

  #takeChanged(scope: KeyScope): ReadonlyMap<GroupId, Version> {
    const changed = this.#dependencies.revisions.changedSince(this.#seen[scope], scope);
    for (const [group, revision] of changed) this.#seen[scope].set(group, revision);
    return changed;
  }

  async #visit(group: GroupId): Promise<void> {
    const visit: Visit = { group, endedMs: Infinity, inUse: 0 };
    this.#visits.set(group, visit);
    this.#due.delete(group);
    await this.#attempt(visit, () => this.#search(visit));
    visit.endedMs = performance.now();
  }

  async #search(visit: Visit): Promise<Outcome> {
    const isRestoring = this.#newRestoreCheck(visit.group);
    let outcome: Outcome = 'done';
    for await (const candidate of this.#source.candidatesIn(visit.group)) {
      while (this.#running.size >= RUNNING_MAX) await Promise.race(this.#running.values());
      if (this.#running.has(candidate.id)) {
        outcome = 'later';
        continue;
      }
      const settling = this.#attempt(visit, async () => candidate.settle(isRestoring));
      const running = settling.finally(() => this.#running.delete(candidate.id));
      this.#running.set(candidate.id, running);
    }
    return outcome;
  }

  /** Records the outcome of some work. Work that fails leaves its partition due. */
  async #attempt(visit: Visit, work: () => Promise<Outcome>): Promise<void> {
    const outcome = await work().catch(ignoreOutage).catch(this.#dependencies.onError);
    if (outcome === 'in-use') visit.inUse += 1;
    else if (outcome !== 'done') this.#due.add(visit.group);
  }

  #newRestoreCheck(group: GroupId): RestoreCheck {
    const { cluster } = this.#dependencies;
    let answer: Promise<boolean> | undefined;
    let askedMs = 0;
    return () => {
      if (answer === undefined || performance.now() - askedMs >= RESTORE_CHECK_MS) {
        askedMs = performance.now();
        answer = transactionPartsOf(cluster.client).pages.isRestoring(cluster.partitionOf(group));
      }
      return answer;
    };
  }
}
