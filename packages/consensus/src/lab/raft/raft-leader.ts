/**
 * A Raft leader. It commits by counting replicas only for entries of its own term, which commits all earlier entries
 * too (Ongaro and Ousterhout, 2014, section 5.4.2, figure 8).
 */
import type { Entry } from '../../entry.ts';
import type { TermParts } from '../term-log/parts.ts';
import { TermLeader } from '../term-log/term-leader.ts';
import type { RaftState } from './raft-state.ts';

export class RaftLeader extends TermLeader {
  /** `first` is a no-op entry, which lets the leader commit the entries that it inherited. */
  constructor(parts: TermParts & { readonly state: RaftState }, first: Entry) {
    const { state } = parts;
    const from = state.log.stopped ? state.log.length - 1 : state.log.length;
    if (!state.log.stopped) state.append(first);
    else if (state.decidedIndex < state.log.length) state.renewStopSign();
    super(parts, from);
  }

  protected override mayDecide(index: number): boolean {
    const { logTerms, term } = this.parts.state;
    return logTerms.before(index) === term;
  }
}
