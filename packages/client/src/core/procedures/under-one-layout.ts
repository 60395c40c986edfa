/** Runs a procedure whose requests must all have the same number of splits. Stateless. */
import type { Layout } from '@kvorum/common';
import { splitsOf } from '@kvorum/common/internal';
import { GroupSplitError } from '../routing/addresses.ts';
import type { Steps } from '../steps/steps.ts';
import type { Requests } from './requests.ts';

/** Starts `attempt` again after each split. It must take all its addresses from the layout that it is given. */
export function* underOneLayout<Result>(requests: Requests, attempt: (layout: Layout) => Steps<Result>): Steps<Result> {
  for (;;) {
    const layout = yield* requests.layout();
    try {
      return yield* attempt(layout);
    } catch (error) {
      if (!(error instanceof GroupSplitError) || requests.splits <= splitsOf(layout)) throw error;
    }
  }
}
