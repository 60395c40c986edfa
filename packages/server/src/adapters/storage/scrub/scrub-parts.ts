/** The steps in which a scrub reads each part of a data directory. Stateless. */
import { CorruptRecord } from '../../../core/index.ts';
import { isOutOfDescriptors } from '../descriptors.ts';
import type { LsmTree } from '../lsm-tree/lsm-tree.ts';
import type { ScrubStep, ValueLengths } from '../lsm-tree/scrub-version.ts';

/** Yields after each step. Throws at the first damage, once a second read has confirmed it. */
export type ScrubSteps = AsyncGenerator<ScrubStep, void, void>;

/** Whether an error of a read shows a fault of the file, rather than a shortage in the process. */
export function isDamage(error: unknown): error is Error {
  if (error instanceof CorruptRecord) return true;
  if (!(error instanceof Error) || isOutOfDescriptors(error)) return false;
  const { syscall, code } = error as NodeJS.ErrnoException;
  return syscall !== undefined && code !== 'ENOMEM';
}

export async function* scrubTree(tree: Pick<LsmTree, 'scrub'>, first: Uint8Array = new Uint8Array()): ScrubSteps {
  let next: Uint8Array | undefined = first;
  let lengths: ValueLengths | undefined;
  while (next !== undefined) {
    const from: Uint8Array = next;
    const step: ScrubStep = await tree.scrub(from, lengths).catch(() => tree.scrub(from, lengths));
    yield step;
    next = step.next;
    lengths = step.lengths;
  }
}

/** Takes all steps without a pause, and returns the bytes read. */
export async function readAll(steps: ScrubSteps): Promise<number> {
  let total = 0;
  for await (const { bytes } of steps) total += bytes;
  return total;
}
