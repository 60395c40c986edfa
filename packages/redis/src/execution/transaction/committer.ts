/**
 * Sends the commits of one transaction.
 *
 * 1. A large request commits in parts only if `formOf` says so, or the cluster has refused it as one command. Such a
 *    refusal ends the reservation, so later attempts do not repeat it.
 * 2. The chunks of long values are staged before an undivided commit (staging.ts). The first staging releases the
 *    reservation, so that other transactions can use the keys meanwhile. Later attempts reuse the staged chunks.
 * 3. If the caller is at a quota, a commit that may use its slack asks for that.
 * 4. A commit with messages waits for the node's hub to pass them on, so that a later subscriber does not get them.
 *
 * State: the staged chunks, whether the commit needs parts, and whether it may have been applied. Invariant: a commit
 * checks every key that was used, at the version that was read.
 */
import { formOf } from '@kvorum/client/internal';
import type { Committed } from '@kvorum/common';
import { checkInvariant } from '@kvorum/common/internal';
import type { Step } from '../../commands/request.ts';
import { idOfChunk } from '../../data/chunks.ts';
import type { Change, LayoutSummary, StagedNames } from '../../data/draft-host.ts';
import { ALL_MESSAGES } from '../../data/names.ts';
import type { Refused } from '../failures.ts';
import { asRefusal, isNotApplied, isTooLarge } from '../failures.ts';
import type { Done } from '../run-batch.ts';
import type { Claims } from './claims.ts';
import type { TransactionHost } from './host.ts';
import type { Reader } from './reader.ts';
import { slackKeysOf } from './slack-checks.ts';
import type { Remainder } from './staging.ts';
import { needsStaging, Staging, withoutChunks } from './staging.ts';

type Verdict = { readonly type: 'committed' } | { readonly type: 'conflict'; readonly changed: string[] } | Refused;

export class Committer {
  readonly #host: TransactionHost;
  readonly #claims: Claims;
  #staging: Staging | undefined;
  #needsParts = false;
  #mayHaveWritten = false;

  constructor(host: TransactionHost, claims: Claims) {
    this.#host = host;
    this.#claims = claims;
  }

  get mayHaveWritten(): boolean {
    return this.#mayHaveWritten;
  }

  get stagedNames(): StagedNames | undefined {
    return this.#staging?.names;
  }

  /** Commits the changes of a run of the steps, if the keys that it has used are still as the reader has them. */
  commit(steps: readonly Step[], done: Done, reader: Reader, layout: LayoutSummary): Promise<Verdict> {
    const commit = (): Promise<Verdict> => this.#commit(steps, done, reader, layout);
    const message = done.changes.findLast(({ key }) => key.startsWith(ALL_MESSAGES));
    return message === undefined ? commit() : this.#host.store.services.hub.publishing(message.key, commit);
  }

  /** Deletes the chunks that were staged in vain. */
  end(): Promise<unknown> | undefined {
    return this.#staging?.end();
  }

  async #commit(steps: readonly Step[], done: Done, reader: Reader, layout: LayoutSummary): Promise<Verdict> {
    const { store, residents, metrics } = this.#host;
    const { used, changes } = done;
    const { values } = reader;
    for (const { key } of changes) residents.drop(key);
    const slackKeys = slackKeysOf(done, layout);
    const checked = used.concat(slackKeys);
    const areChecked = used.every((key, at) => checked[at] === key && values.has(key));
    checkInvariant(areChecked, 'a commit checks every key that was used');
    let changed: string[] | undefined;
    try {
      changed = await this.#commitUndivided(steps, done, checked, reader);
      changed ??= await store.commitLarge(checked, values, changes);
    } catch (cause) {
      if (!isNotApplied(cause)) this.#onWritten(changes);
      return asRefusal(cause);
    }
    if (changed.length === 0) {
      this.#onWritten(changes);
      metrics.commits.committed.add(1);
      return { type: 'committed' };
    }
    metrics.commits.conflict.add(1);
    this.#claims.release();
    // Lost chunks are left out of the conflict, because reserving one would block the write that stages it again.
    changed = changed.filter((key) => idOfChunk(key) === undefined && !slackKeys.includes(key));
    return { type: 'conflict', changed };
  }

  /** Returns the keys that have changed, or undefined if the commit needs parts (rule 1). */
  async #commitUndivided(
    steps: readonly Step[],
    done: Done,
    checked: readonly string[],
    reader: Reader,
  ): Promise<string[] | undefined> {
    const { store, runners, residents } = this.#host;
    const { changes } = done;
    const { values, expectedAbsent } = reader;
    const mayDivide = runners.limits.isLarge;
    const isStaged = needsStaging(changes);
    if (this.#needsParts || (mayDivide && isMultiPart(checked, isStaged ? withoutChunks(changes) : changes)))
      return undefined;
    const remainder = isStaged ? await this.#stage(done) : { changes, versions: [] };
    const readVersions = checked.map((key) => [key, values.get(key)?.version ?? 0] as const);
    const versions = readVersions.concat(remainder.versions);
    const { reservation, lock, mayYield } = this.#claims;
    const onCommitted = (committed: Committed): void => {
      this.#onWritten(changes);
      lock.onCommitted(changes);
      store.repeatedQueries.learn(steps, done.queries);
      if (!reader.usesResidents) return;
      const keys = reader.keys.filter((key) => !expectedAbsent.has(key));
      residents.keep(store, values, keys, changes, committed);
    };
    try {
      const changed = await store.commit(versions, remainder.changes, reservation, onCommitted, mayYield);
      // A commit that has yielded returns all its keys.
      if (changed.length < versions.length || !mayYield) this.#staging?.onConflict(changed);
      return changed;
    } catch (cause) {
      if (!mayDivide || !isTooLarge(cause)) throw cause;
      this.#needsParts = true;
      return undefined;
    }
  }

  /** Called when a commit of the changes was applied, or may have been. */
  #onWritten(changes: readonly Change[]): void {
    this.#mayHaveWritten = true;
    this.#staging?.onLinked(changes);
  }

  #stage(done: Done): Promise<Remainder> {
    if (this.#staging === undefined) {
      this.#claims.release();
      this.#staging = new Staging(this.#host.store);
    }
    return this.#staging.stage(done);
  }
}

function isMultiPart(used: readonly string[], changes: readonly Change[]): boolean {
  const checks = used.map((key) => ({ key }));
  return formOf(checks, changes) === 'multi-part';
}
