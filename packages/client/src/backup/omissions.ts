/** What a restore has left out although its caller did not ask for that. Stateless. */
import type { ErrorCode } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { TokenReport } from '../cluster/access/access.ts';
import { TAKEN_DURING_RESTORE } from './backup.ts';
import type { BackupFacts } from './check-backup.ts';
import { missingPagesText } from '../attachments/missing-pages.ts';

/** Every secured cluster starts with its own token of this name, so skipping the backup's loses nothing. */
const FIRST_ADMIN = 'admin';

/** A part of a cluster's data that a restore has not brought back. */
export interface RestoreOmission {
  /** `collections` are large Redis collections without their members. `keys` are any that the backup may lack. */
  readonly part: 'keys' | 'collections' | 'tokens' | 'quotas' | 'settings';
  /** The kind of the cause, such as `forbidden` for a sender who is no admin. */
  readonly code: ErrorCode;
  /** The cause and the remedy. */
  readonly message: string;
}

/**
 * The error of a restore that has ended, and has written everything but its `omissions`. Repeating the call does not
 * help. The error has the code of the first omission.
 */
export class IncompleteRestoreError extends KvorumError {
  /** What the cluster lacks. */
  readonly omissions: readonly RestoreOmission[];

  /** @internal */
  constructor(first: RestoreOmission, others: readonly RestoreOmission[]) {
    const omissions = [first, ...others];
    const causes = omissions.map(({ message }) => message).join('; ');
    super(first.code, `${causes}; the rest of the backup was restored`, { outcome: 'unknown' });
    this.omissions = omissions;
  }
}

export function omittedKeys({ missing, isDuringRestore }: BackupFacts): RestoreOmission[] {
  const omissions: RestoreOmission[] = [];
  if (missing !== undefined)
    omissions.push({ part: 'collections', code: 'invalid-value', message: missingPagesText(missing) });
  if (isDuringRestore)
    omissions.push({ part: 'keys', code: 'invalid-value', message: `${TAKEN_DURING_RESTORE}; use another backup` });
  return omissions;
}

/** A token that either side has revoked is no omission, and neither is one that the backup lacks. */
export function omittedTokens(report: TokenReport | undefined): RestoreOmission[] {
  const omission = (code: ErrorCode, cause: string): RestoreOmission[] => [
    { part: 'tokens', code, message: `${cause}; to restore without tokens, use --no-tokens (tokens: false)` },
  ];
  if (report?.status === 'omitted' && report.reason === 'not-admin') return omission('forbidden', report.message);
  if (report?.status === 'omitted' && report.reason === 'not-secured') return omission('unsupported', report.message);
  if (report?.status !== 'restored') return [];
  const names = report.skipped
    .filter(({ name, reason }) => reason !== 'revoked' && name !== FIRST_ADMIN)
    .map(({ name }) => name);
  if (names.length === 0) return [];
  const message = `the backup's tokens ${names.join(', ')} were not restored; give their users tokens of this cluster`;
  return [{ part: 'tokens', code: 'bad-request', message }];
}
