/**
 * The leader of a ballot. It has the others accept the adopted entries and new proposals, in order. An entry is chosen
 * once a majority has accepted it in this ballot (Lamport, 2001, sections 2.2 and 3).
 */
import { TermLeader } from '../term-log/term-leader.ts';
import type { MultiPaxosComponents } from './components.ts';

export class PhaseTwo extends TermLeader {
  constructor(components: MultiPaxosComponents) {
    const { state } = components;
    state.acceptAll();
    super(components, state.log.length);
  }

  /**
   * Always true. Unlike in Raft, an entry of an earlier ballot can be decided by counting, because it was accepted
   * again in this one.
   */
  protected override mayDecide(): boolean {
    return true;
  }
}
