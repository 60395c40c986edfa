/**
 * What `backup`, `restore` and `token revoke` say about the tokens that they have handled.
 */
import type { SkippedToken, TokenReport } from '@kvorum/client';
import { pluralize } from '@kvorum/common/internal';

/** The name under which a cluster holds the token whose hash is in the host folders. */
export const FIRST_ADMIN = 'admin';

export const FIRST_ADMIN_ADVICE =
  'the host folders may still hold the hash of the first admin token, and a new cluster that starts with them would accept it; ' +
  'delete admin.token.sha256 from every host folder, on the servers and in the security directory (or drop --admin-hash-file), ' +
  'and delete admin.token from the security directory';

const SKIPPED: Readonly<Record<SkippedToken['reason'], string>> = {
  revoked: 'revoked',
  'name-taken': 'this cluster has another token of that name',
  'maybe-revoked': 'this cluster has revoked more tokens than it remembers, and these may be among them',
};

/** Continues the line that counts the keys. */
export function tokenCounts(report: TokenReport | undefined): string {
  if (report === undefined || report.status === 'omitted') return '';
  return `, ${pluralize(report.tokens, 'token')}, ${pluralize(report.revocations, 'revocation')}`;
}

export function tokenNotices(report: TokenReport | undefined): string[] {
  if (report?.status !== 'restored') return report?.status === 'omitted' ? [report.message] : [];
  const { revoked, skipped, ownTokenRevoked } = report;
  const notices = Object.entries(SKIPPED).flatMap(([reason, why]) => {
    const names = skipped.filter((token) => token.reason === reason).map(({ name }) => name);
    return names.length === 0 ? [] : `tokens not restored (${why}): ${names.join(', ')}`;
  });
  if (revoked.length > 0) notices.push(`tokens of this cluster that the backup has revoked: ${revoked.join(', ')}`);
  if (ownTokenRevoked)
    notices.push('the token that ran this restore is revoked now; use a restored admin token, or --security-dir');
  if (revoked.includes(FIRST_ADMIN)) notices.push(FIRST_ADMIN_ADVICE);
  return notices;
}
