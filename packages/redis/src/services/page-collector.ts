/**
 * The loop that frees the pages of large collections. It runs once for each source of candidates, so that a long search
 * delays no urgent one.
 *
 * 1. Only the chosen gateway collects. The others mark nothing as seen, so a successor visits every partition that has
 *    changed.
 * 2. A pass visits the partitions that have changed, and those in which the last pass left work. A rare full pass
 *    visits all.
 * 3. Nothing is freed during a restore, which may write pages before their key.
 *
 * State: the revisions that the last pass saw, the unfinished partitions, and the candidates that are being settled.
 */
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';
import type { CollectorChoice } from './collector-choice.ts';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';
import type { Revisions } from './revisions.ts';

/** `later` asks for another pass over the candidate's partition. */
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
  /** The pause after a pass that found so many collections in use. */
  pauseMs(inUse: number): number;
  /** The other partitions in which a change can turn this one's pages into garbage. */
  dependenciesOf?(group: GroupId): Iterable<GroupId>;
  candidatesIn(group: GroupId): AsyncIterable<Candidate>;
}

interface Dependencies {
  readonly cluster: OwnCluster;
  readonly revisions: Revisions;
  readonly choice: CollectorChoice;
  readonly onError: (error: unknown) => void;
}

const FULL_PASS_MS = 6 * 3_600_000;
const RUNNING_MAX = 64;
/** How long the candidates of a pass share one answer to whether a restore is running. */
const RESTORE_CHECK_MS = 1000;

export class PageCollector {
  readonly #source: CandidateSource;
  readonly #dependencies: Dependencies;
  readonly #seen = new Map<GroupId, Version>();
  readonly #unfinished = new Set<GroupId>();
  readonly #running = new Map<string, Promise<void>>();
  #isBusy = false;
  #inUse = 0;
  #endedMs = performance.now();
  #fullPassMs = performance.now() + FULL_PASS_MS;

  constructor(source: CandidateSource, dependencies: Dependencies) {
    this.#source = source;
    this.#dependencies = dependencies;
  }

  /** Runs a pass if one is due. Resolves when its candidates are settled. */
  async tick(): Promise<void> {
    const isPausing = performance.now() - this.#endedMs < this.#source.pauseMs(this.#inUse);
    if (this.#isBusy || isPausing || !this.#dependencies.cluster.hasHiddenKeys) return;
    this.#isBusy = true;
    const groups = await this.#takeDueGroups().finally(() => (this.#isBusy = false));
    if (groups.length > 0) await this.pass(groups);
  }

  /** Visits the partitions, and returns the number of their collections that are in use. */
  async pass(groups: readonly GroupId[]): Promise<number> {
    const isRestoring = this.#newRestoreCheck();
    this.#isBusy = true;
    this.#inUse = 0;
    await Promise.all(groups.map((group) => this.#attempt(group, () => this.#visit(group, isRestoring))));
    // The next pass may start now, so that one large collection holds up no others.
    this.#isBusy = false;
    this.#endedMs = performance.now();
    await Promise.all(this.#running.values());
    return this.#inUse;
  }

  async #takeDueGroups(): Promise<GroupId[]> {
    const { cluster, revisions, choice } = this.#dependencies;
    if (!(await choice.isSelf())) return [];
    if (performance.now() >= this.#fullPassMs) {
      this.#fullPassMs = performance.now() + FULL_PASS_MS;
      for (const group of cluster.groups) this.#unfinished.add(group);
    }
    const changed = await revisions.changedSince(this.#seen, this.#source.delayMsMax);
    for (const [group, revision] of changed) this.#seen.set(group, revision);
    const isAffected = (group: GroupId): boolean =>
      [group, ...(this.#source.dependenciesOf?.(group) ?? [])].some((each) => changed.has(each));
    const due = cluster.groups.filter((group) => this.#unfinished.has(group) || isAffected(group));
    this.#unfinished.clear();
    return due;
  }

  async #visit(group: GroupId, isRestoring: RestoreCheck): Promise<Outcome> {
    let outcome: Outcome = 'done';
    for await (const candidate of this.#source.candidatesIn(group)) {
      while (this.#running.size >= RUNNING_MAX) await Promise.race(this.#running.values());
      if (this.#running.has(candidate.id)) {
        outcome = 'later';
        continue;
      }
      const settling = this.#attempt(group, async () => candidate.settle(isRestoring));
      const running = settling.finally(() => this.#running.delete(candidate.id));
      this.#running.set(candidate.id, running);
    }
    return outcome;
  }

  /** Records the outcome of some work. Work that fails leaves its partition unfinished. */
  async #attempt(group: GroupId, work: () => Promise<Outcome>): Promise<void> {
    const outcome = await work().catch(ignoreOutage).catch(this.#dependencies.onError);
    if (outcome === 'in-use') this.#inUse += 1;
    else if (outcome !== 'done') this.#unfinished.add(group);
  }

  #newRestoreCheck(): RestoreCheck {
    let answer: Promise<boolean> | undefined;
    let askedMs = 0;
    return () => {
      if (answer === undefined || performance.now() - askedMs >= RESTORE_CHECK_MS) {
        askedMs = performance.now();
        answer = transactionPartsOf(this.#dependencies.cluster.client).isRestoring();
      }
      return answer;
    };
  }
}
