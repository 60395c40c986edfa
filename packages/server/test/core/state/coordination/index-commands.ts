/** Short forms of the steps and queries on indexes, and a view of what a replica stores about them. */
import type { Command, Expiry, TransactionOperation } from '@kvorum/common';
import { NO_EXPIRY } from '@kvorum/common';
import type { Replica } from '@kvorum/test-support/core/rig';
import { atomic } from '@kvorum/test-support/core/rig';
import { b, text } from '@kvorum/test-support/core/values';

/** The marker of a unique index of the bucket `users`. */
export const MAIL = 'users#index#umail,';

export const register = (marker = MAIL, verifies?: number): Command => ({
  type: 'index-register',
  key: b(marker),
  verifies,
});

export function putRecord(
  key: string,
  entries: readonly string[],
  expiry: Expiry = NO_EXPIRY,
  marker = MAIL,
): TransactionOperation {
  const covers = [{ marker: b(marker), entries: entries.map((entry) => b(entry)) }];
  return { type: 'put', key: b(key), value: b('record'), expiry, covers };
}

export function putEntry(entry: string, holder: string, expiry: Expiry = NO_EXPIRY): TransactionOperation {
  return { type: 'put', key: b(entry), value: b(holder), expiry, covered: true };
}

/** The steps with which a covering writer gives a user these positions. */
export function userSteps(id: string, positions: readonly string[], expiry?: Expiry): TransactionOperation[] {
  const entries = positions.map((position) => MAIL + position);
  return [putRecord(`users/${id}`, entries, expiry), ...entries.map((entry) => putEntry(entry, id))];
}

export const putUser = (...user: Parameters<typeof userSteps>): Command => atomic(userSteps(...user));

/** Each mark as its record, and its changed key if that is an entry. Pages through the query. */
export function marksOf({ state }: Replica<never>, marker = MAIL): string[] {
  const marks: string[] = [];
  for (let after = 0; after !== undefined;) {
    const answer = state.query({ type: 'index-marks', key: b(marker), after });
    for (const { record, changedKey } of answer.marks)
      marks.push(text(changedKey) === text(record) ? text(record) : `${text(record)} at ${text(changedKey)}`);
    after = answer.next;
  }
  return marks;
}

export function orphansOf({ state }: Replica<never>, marker = MAIL): string[] {
  const { indexes } = state.machine;
  const orphans: string[] = [];
  let from: Uint8Array | undefined;
  do {
    const page = indexes.orphansFrom(indexes.registrationOf(b(marker)), from);
    orphans.push(...page.orphans.map(({ record, entry }) => `${text(record)} at ${text(entry)}`));
    from = page.next;
  } while (from !== undefined);
  return orphans;
}

export function listOf({ state }: Replica<never>, record: string, marker = MAIL): string[] {
  const { indexes } = state.machine;
  return indexes.listOf(indexes.registrationOf(b(marker)), b(record)).map((entry) => text(entry));
}
