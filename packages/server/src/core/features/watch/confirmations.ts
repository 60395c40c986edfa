/**
 * The revisions that the leader of a group has confirmed to this member. They prove how fresh a watch is, and where one
 * starts.
 *
 * State: the latest answers, in the order of their queries. Invariant: an answer covers every write that was
 * acknowledged before its query was sent, and its age counts from then.
 */
import type { Version } from '@kvorum/common';
import type { Instant } from '../../support/instant.ts';
import { elapsedMsAtMost } from '../../support/instant.ts';

/** Enough for a watcher that is several seconds behind. */
const ANSWERS_KEPT = 16;

/** Asks the leader for its revision, and calls back if the leader confirms one with a quorum. */
export type RevisionQuery = (done: (revision: Version) => void) => void;

interface Answer {
  readonly query: number;
  readonly sent: Instant;
  readonly revision: Version;
}

export class Confirmations {
  readonly #query: RevisionQuery;
  readonly #answers: Answer[] = [];
  #queries = 0;

  constructor(query: RevisionQuery) {
    this.#query = query;
  }

  /** The number of queries sent so far. */
  get queries(): number {
    return this.#queries;
  }

  ask(now: Instant): void {
    this.#queries += 1;
    const query = this.#queries;
    this.#query((revision) => {
      if (query < (this.#answers.at(-1)?.query ?? 0)) return;
      if (this.#answers.push({ query, sent: now, revision }) > ANSWERS_KEPT) this.#answers.shift();
    });
  }

  /** The first revision that was confirmed to a query after the first `queries`. */
  revisionAfter(queries: number): Version | undefined {
    return this.#answers.find(({ query }) => query > queries)?.revision;
  }

  /** How long ago `revision` is known to have covered all acknowledged writes. */
  ageMsOf(revision: Version, now: Instant): number | undefined {
    for (let place = this.#answers.length - 1; place >= 0; place -= 1) {
      const answer = this.#answers[place] as Answer;
      if (answer.revision <= revision) return Math.ceil(elapsedMsAtMost(answer.sent, now));
    }
    return undefined;
  }
}
