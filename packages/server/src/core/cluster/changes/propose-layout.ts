/**
 * Proposes a layout to the metadata group and reports the outcome. Stateless.
 *
 * Invariant: when the callback runs, the member has adopted the layout that the compare-and-swap stored or found.
 */
import type { GroupReply, Layout } from '@kvorum/common';
import { layoutChange, tryDecodeLayout } from '../../layout/replicated-layout.ts';
import type { Member } from '../membership/member.ts';

/**
 * `conflict`: another layout was stored first. `unknown`: the group did not answer, and may still store the proposal.
 */
export type ProposalOutcome = 'stored' | 'conflict' | 'unknown';

/** Replaces the member's current layout with `next`. Proposing the current layout confirms that it is the latest. */
export function proposeLayout(groups: Member, next: Layout, done: (outcome: ProposalOutcome) => void): void {
  const reply = (answer: GroupReply): void => {
    const result = answer.type === 'results' ? answer.results[0] : undefined;
    if (result?.type === 'written') {
      groups.adoptLayout(next);
      done('stored');
    } else if (result?.type === 'mismatch') {
      const found = result.value && tryDecodeLayout(result.value);
      if (found !== undefined) groups.adoptLayout(found);
      done('conflict');
    } else done('unknown');
  };
  groups.router.submitInternal(layoutChange(next, groups.layout), { reply });
}
