/** Combines the outcomes of the shares of a transaction. Stateless. */
import type { FailedCheck, Version } from '@kvorum/common';
import { TRANSACTION_BYTES_MAX } from '@kvorum/common';
import type { Owners, TransactionOutcome } from '@kvorum/common/internal';
import { valueBytesOf } from '@kvorum/common/internal';

/** As within one group, a lost lock takes precedence over failed checks, and those over a failed operation. */
export function mergeOutcomes(
  shares: readonly TransactionOutcome[],
  owners: Owners,
  version: Version,
): TransactionOutcome {
  const failures = shares.filter((share) => share.type === 'failed');
  const lost = failures.find(({ code }) => code === 'lock-lost');
  if (lost !== undefined) return lost;
  if (shares.some(({ type }) => type === 'rejected')) return { type: 'rejected', failed: failedChecks(shares, owners) };
  if (failures[0] !== undefined) return failures[0];
  const remaining = shares.map((share) => (share.type === 'committed' ? share.results : []).values());
  const results = owners.operations.map((owner) => remaining[owner]?.next().value).filter((each) => each !== undefined);
  const committed = { type: 'committed', version, results } as const;
  return valueBytesOf(committed) > TRANSACTION_BYTES_MAX ? { type: 'failed', code: 'too-large' } : committed;
}

/** Renumbers the failed checks, and omits the values that do not fit into one reply. */
function failedChecks(shares: readonly TransactionOutcome[], owners: Owners): FailedCheck[] {
  const byIndex = shares.map(
    (share) => new Map(share.type === 'rejected' ? share.failed.map((check) => [check.index, check]) : []),
  );
  const counts: number[] = [];
  let bytesLeft = TRANSACTION_BYTES_MAX;
  return owners.checks.flatMap((owner, index) => {
    const indexInShare = counts[owner] ?? 0;
    counts[owner] = indexInShare + 1;
    const check = byIndex[owner]?.get(indexInShare);
    if (check === undefined) return [];
    const value = check.value !== undefined && check.value.length <= bytesLeft ? check.value : undefined;
    bytesLeft -= value?.length ?? 0;
    return { index, version: check.version, value };
  });
}
