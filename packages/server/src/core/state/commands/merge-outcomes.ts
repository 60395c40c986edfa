/** Combines the outcomes of the branches of a transaction. Stateless. */
import type { FailedCheck, Version } from '@kvorum/common';
import { TRANSACTION_BYTES_MAX } from '@kvorum/common';
import type { Owners, TransactionOutcome } from '@kvorum/common/internal';
import { valueBytesOf } from '@kvorum/common/internal';

/** As within one group, a lost lock takes precedence over failed checks, and those over a failed operation. */
export function mergeOutcomes(
  branches: readonly TransactionOutcome[],
  owners: Owners,
  version: Version,
): TransactionOutcome {
  const failures = branches.filter((branch) => branch.type === 'failed');
  const lost = failures.find(({ code }) => code === 'lock-lost');
  if (lost !== undefined) return lost;
  if (branches.some(({ type }) => type === 'rejected'))
    return { type: 'rejected', failed: failedChecks(branches, owners) };
  if (failures[0] !== undefined) return failures[0];
  const remaining = branches.map((branch) => (branch.type === 'committed' ? branch.results : []).values());
  const results = owners.operations.map((owner) => remaining[owner]?.next().value).filter((each) => each !== undefined);
  const committed = { type: 'committed', version, results } as const;
  return valueBytesOf(committed) > TRANSACTION_BYTES_MAX ? { type: 'failed', code: 'too-large' } : committed;
}

/** Renumbers the failed checks, and omits the values that do not fit into one reply. */
function failedChecks(branches: readonly TransactionOutcome[], owners: Owners): FailedCheck[] {
  const byIndex = branches.map(
    (branch) => new Map(branch.type === 'rejected' ? branch.failed.map((check) => [check.index, check]) : []),
  );
  const counts: number[] = [];
  let bytesLeft = TRANSACTION_BYTES_MAX;
  return owners.checks.flatMap((owner, index) => {
    const indexInBranch = counts[owner] ?? 0;
    counts[owner] = indexInBranch + 1;
    const check = byIndex[owner]?.get(indexInBranch);
    if (check === undefined) return [];
    const value = check.value !== undefined && check.value.length <= bytesLeft ? check.value : undefined;
    bytesLeft -= value?.length ?? 0;
    return { index, version: check.version, value };
  });
}
