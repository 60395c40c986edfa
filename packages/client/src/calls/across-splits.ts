/** Continues a call that a split has interrupted. Stateless. */
import type { GroupAddress } from '@kvorum/common/internal';
import { GroupSplitError, heirsAfter } from '../core/routing/addresses.ts';

/** Runs the step in a group, or else in each of its heirs. The results cover each key once. @internal */
export async function inHeirs<Result>(
  address: GroupAddress,
  step: (address: GroupAddress) => Promise<Result>,
): Promise<Result[]> {
  try {
    return [await step(address)];
  } catch (error) {
    return (await Promise.all(heirsAfter(error, address).map((heir) => inHeirs(heir, step)))).flat();
  }
}

/** Runs the attempt again after each split. The attempt must take its addresses from the current layout. @internal */
export async function repeatAfterSplit<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (let countsSeen = 0; ;) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof GroupSplitError) || error.counts.length <= countsSeen) throw error;
      countsSeen = error.counts.length;
    }
  }
}
