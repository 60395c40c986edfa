/** Finds the moment at which a history stops being linearizable, and a few operations that show it. Stateless. */
import type { Call } from '../checkers/index.ts';
import { checkHistory, UNTOLD } from '../checkers/index.ts';
import type { Verdict } from './frame.ts';
import type { RecordedOperation } from './operations.ts';
import { callAt } from './operations.ts';

/** The checker must be quick, because it runs between two frames of the animation. */
const LIMITS = { stepsMax: 20_000 };

export interface Finding {
  readonly type: Exclude<Verdict['type'], 'linearizable'>;
  readonly atUs: number;
  readonly proof: readonly RecordedOperation[];
}

/** Undefined if the history is linearizable. A violation never goes away, so a binary search finds its first moment. */
export function firstFinding(operations: readonly RecordedOperation[]): Finding | undefined {
  const times = operations.flatMap(({ end }) => end?.atUs ?? []).sort((a, b) => a - b);
  const invokedBy = (atUs: number) =>
    withoutHiddenPuts(
      operations.filter(({ pending }) => pending.invokedAt <= atUs),
      atUs,
    );
  let finding: Finding | undefined;
  for (let [low, high, middle] = [0, times.length, times.length - 1]; low < high; middle = (low + high) >> 1) {
    const atUs = times[middle] as number;
    const type = verdictAt(invokedBy(atUs), atUs);
    if (type === 'linearizable') low = middle + 1;
    else [high, finding] = [middle, { type, atUs, proof: [] }];
  }
  return finding?.type === 'violation'
    ? { ...finding, proof: minimize(invokedBy(finding.atUs), finding.atUs) }
    : finding;
}

/**
 * Removes each unread put whose interval contains that of another put of the key. It can take effect right before that
 * put, so it does not change the verdict, and only multiplies the orders that the checker tries.
 */
function withoutHiddenPuts(operations: readonly RecordedOperation[], atUs: number): readonly RecordedOperation[] {
  const calls = new Set(operations.map((each) => callAt(each, atUs)));
  for (const put of calls) {
    const others = [...calls].filter((other) => other !== put && other.key === put.key);
    const hides = ({ kind, result, invokedAt, returnedAt }: Call): boolean =>
      kind === 'put' && typeof result === 'object' && invokedAt >= put.invokedAt && returnedAt <= put.returnedAt;
    if (put.kind === 'put' && others.some(hides) && !others.some((other) => hasSeen(other, put))) calls.delete(put);
  }
  return operations.filter((each) => calls.has(callAt(each, atUs)));
}

function verdictAt(operations: readonly RecordedOperation[], atUs: number): Verdict['type'] {
  return checkHistory(
    operations.map((each) => withoutVersions(callAt(each, atUs))),
    LIMITS,
  ).verdict;
}

/** Removes the versions, because the reader sees only values. A proof that rests on versions would look legal. */
function withoutVersions(call: Call): Call {
  const { result } = call;
  return typeof result === 'string' || result.version === undefined
    ? call
    : ({ ...call, result: { ...result, version: UNTOLD } } as Call);
}

/**
 * Removes operations as long as the violation remains. A legal history stays legal without a read or an unread write,
 * so the remaining operations prove the violation.
 */
function minimize(operations: readonly RecordedOperation[], atUs: number): readonly RecordedOperation[] {
  let proof = operations;
  for (const candidate of [...operations.toReversed(), ...operations]) {
    const rest = proof.filter((each) => each !== candidate);
    const write = callAt(candidate, atUs);
    const isNeeded = rest.length === proof.length || rest.some((each) => hasSeen(callAt(each, atUs), write));
    if (!isNeeded && verdictAt(rest, atUs) === 'violation') proof = rest;
  }
  return proof;
}

function hasSeen(call: Call, write: Call): boolean {
  const written = write.kind === 'put' ? write.value : write.kind === 'cas' ? write.next : undefined;
  if (written === undefined || call.key !== write.key || call.result === 'failed') return false;
  if (typeof call.result === 'object' && 'value' in call.result) return call.result.value === written;
  return call.kind === 'cas' && call.expected === written;
}
