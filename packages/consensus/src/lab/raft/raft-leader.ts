/**
 * A Raft leader. It commits by counting replicas only for entries of its own term, which commits all earlier entries
 * too (Ongaro and Ousterhout, 2014, section 5.4.2, figure 8).
 */
import type { Entry } from '../../entry.ts';
import type { TermComponents } from '../term-log/components.ts';
import { TermLeader } from '../term-log/term-leader.ts';
import type { RaftState } from './raft-state.ts';

export class RaftLeader extends TermLeader {
  /** `first` is a no-op entry, which lets the leader commit the entries that it inherited. */
  constructor(components: TermComponents & { readonly state: RaftState }, first: Entry) {
    const { state } = components;
    const from = state.log.stopped ? state.log.length - 1 : state.log.length;
    if (!state.log.stopped) state.append(first);
    else if (state.decidedIndex < state.log.length) state.renewStopSign();
    super(components, from);
  }

  protected override mayDecide(index: number): boolean {
    const { logTerms, term } = this.components.state;
    return logTerms.before(index) === term;
  }
}
