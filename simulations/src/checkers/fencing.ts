/**
 * Locks: a claim holds once fewer than `permits` earlier claims are left, until it ends. That one rule gives both the
 * limit on holders and FIFO order. No client may be granted a claim before it holds, and a guarded write may commit
 * only while its claim holds.
 */
import { Complaints } from './complaints.ts';
import type { LogMoment } from './log-moment.ts';

/** A claim in the decided log. Its token is the revision that queued it. */
export interface Claim {
  readonly token: number;
  readonly ended: { readonly revision: number; readonly at: LogMoment } | undefined;
}

/** What the clients of one lock were told. */
export interface LockHistory {
  readonly name: string;
  readonly permits: number;
  /** `atMs` is true time. */
  readonly grants: readonly { readonly token: number; readonly atMs: number }[];
  /** The guarded writes that committed. */
  readonly writes: readonly { readonly token: number; readonly version: number }[];
}

export function fencingComplaints({ name, permits, grants, writes }: LockHistory, claims: readonly Claim[]): string[] {
  const complaints = new Complaints();
  const check = (token: number, what: string, isQueued: (claim: Claim) => boolean): void => {
    const ahead = claims.filter((claim) => claim.token < token && isQueued(claim)).map((claim) => claim.token);
    if (!claims.some((claim) => claim.token === token))
      complaints.add(() => `lock ${name}: ${what}, but no claim has that token`);
    else if (ahead.length >= permits)
      complaints.add(() => `lock ${name}: ${what}, ahead of ${ahead.join(', ')} with ${permits} permits`);
  };
  // A grant may reach its client after the claim has ended. That is why writes need guards.
  for (const { token, atMs } of grants)
    check(token, `token ${token} was granted at ${atMs} ms`, ({ ended }) => (ended?.at.proposedMs ?? Infinity) > atMs);
  for (const { token, version } of writes) {
    const what = `a write with token ${token} committed at revision ${version}`;
    const isQueued = (claim: Claim): boolean => claim.token < version && version < (claim.ended?.revision ?? Infinity);
    check(token, what, isQueued);
    if (claims.some((claim) => claim.token === token && !isQueued(claim)))
      complaints.add(() => `lock ${name}: ${what}, when that token was outdated`);
  }
  return complaints.list();
}
