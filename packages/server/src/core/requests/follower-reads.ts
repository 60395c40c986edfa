/**
 * Reads below the linearizable level, which any member serves from its applied state. Turns a read's staleness bound or
 * causal dependency into a minimum revision, and queries the leader for its revision when this node's knowledge is not
 * enough.
 *
 * State, by group: the revision that the leader last reported, and the revision query in flight. Invariant: the age of
 * a revision counts from when its query was sent and allows for clock drift, so it is never underestimated.
 */
import type { GroupId, GroupReply, GroupRequest, LocalRead, Version } from '@kvorum/common';
import { isReadReply } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import type { Instant } from '../support/instant.ts';
import { elapsedMsAtMost, instantOf } from '../support/instant.ts';
import { noAnswer } from '../messages/replies.ts';
import type { Waiter } from '../replication/group-replica.ts';
import type { RouterHost } from './router-host.ts';

type OnRevision = (revision: Version) => void;

/** A query for the leader's revision, and the bounded reads that share its answer. */
interface RevisionQuery {
  readonly sent: Instant;
  readonly reads: { readonly waiter: Waiter; readonly read: OnRevision }[];
  /** If all its reads are abandoned, the query may never be answered. */
  readonly isAbandoned: () => boolean;
}

export class FollowerReads {
  readonly #host: RouterHost;
  readonly #sendToLeader: (request: GroupRequest, waiter: Waiter) => void;
  /** The revision covers every write that was acknowledged before `sent`. */
  readonly #revisions = new Map<GroupId, { readonly revision: Version; readonly sent: Instant }>();
  /** The newest shared query of each group, while it is in flight. */
  readonly #queries = new Map<GroupId, RevisionQuery>();

  constructor(host: RouterHost, sendToLeader: (request: GroupRequest, waiter: Waiter) => void) {
    this.#host = host;
    this.#sendToLeader = sendToLeader;
  }

  /** Serves a read from the local replica, which has applied revision `applied`. */
  serve(request: LocalRead, applied: Version, waiter: Waiter): void {
    // Such a read does not depend on the leader's revision.
    if (request.after === undefined && request.ageMsMax === undefined) this.#submit(request, waiter);
    else this.#serveFresh(request, applied, waiter);
  }

  #serveFresh(request: LocalRead, applied: Version, waiter: Waiter): void {
    const { group, ageMsMax, after } = request;
    const read = (revision: Version): void => {
      const floor = Math.max(request.floor ?? 0, revision);
      this.#submit({ ...request, floor, ageMsMax: undefined, after: undefined }, waiter);
    };
    const known = this.#revisions.get(group);
    if (after !== undefined && after.revision <= applied) read(after.revision);
    else if (after !== undefined) this.#queryRevision(group, after.inOneOrder ? after.revision : 0, waiter, read);
    else if (known !== undefined && ageMsMax !== undefined && this.#ageMs(known.sent) < ageMsMax) read(known.revision);
    else this.#shareQuery(group, ageMsMax ?? 0, waiter, read);
  }

  #submit(request: LocalRead, waiter: Waiter): void {
    const { group } = request;
    const replica = this.#host.replica(group);
    if (replica === undefined) waiter.reply(noAnswer(true, `group ${group} is no longer served by this node`));
    else replica.submit(request, this.#withAge(group, waiter));
  }

  /** Joins the query in flight if it was sent within the staleness bound; otherwise sends a new one. */
  #shareQuery(group: GroupId, ageMsMax: number, waiter: Waiter, read: OnRevision): void {
    const inFlight = this.#queries.get(group);
    if (inFlight?.isAbandoned() === false && this.#ageMs(inFlight.sent) < ageMsMax) {
      inFlight.reads.push({ waiter, read });
      return;
    }
    const reads = [{ waiter, read }];
    const isAbandoned = (): boolean => reads.every(({ waiter: each }) => each.isAbandoned?.() === true);
    const query: RevisionQuery = { sent: this.#now(), reads, isAbandoned };
    this.#queries.set(group, query);
    const end = (): void => {
      if (this.#queries.get(group) === query) this.#queries.delete(group);
    };
    const reply = (answer: GroupReply): void => {
      end();
      for (const { waiter: each } of reads) each.reply(answer);
    };
    this.#queryRevision(group, 0, { reply, isAbandoned }, (revision) => {
      end();
      for (const each of reads) each.read(revision);
    });
  }

  /** Queries the leader, which confirms its leadership with a quorum. A refusal goes to `waiter`. */
  #queryRevision(group: GroupId, atLeast: Version, waiter: Waiter, done: OnRevision): void {
    const sent = this.#now();
    const reply = (answer: GroupReply): void => {
      if (answer.type !== 'revision') {
        waiter.reply(answer);
        return;
      }
      const { revision } = answer.served;
      const latest = this.#revisions.get(group)?.sent;
      if (sent.monotonicMs >= (latest?.monotonicMs ?? 0)) this.#revisions.set(group, { revision, sent });
      done(revision);
    };
    const isAbandoned = (): boolean => waiter.isAbandoned?.() === true;
    this.#sendToLeader({ type: 'revision', group, atLeast }, { reply, isAbandoned });
  }

  /** Wraps the waiter to add an upper bound on staleness to the reply, if this node knows one. */
  #withAge(group: GroupId, waiter: Waiter): Waiter {
    const known = this.#revisions.get(group);
    if (known === undefined) return waiter;
    const ageMs = Math.ceil(this.#ageMs(known.sent));
    const reply = (answer: GroupReply): void => {
      const isKnown = isReadReply(answer) && answer.served.revision >= known.revision;
      waiter.reply(isKnown ? { ...answer, served: extended(answer.served, { ageMs }) } : answer);
    };
    return { reply, isAbandoned: () => waiter.isAbandoned?.() === true, budget: waiter.budget };
  }

  #now(): Instant {
    return instantOf(this.#host.clock);
  }

  #ageMs(since: Instant): number {
    return elapsedMsAtMost(since, this.#now());
  }
}
