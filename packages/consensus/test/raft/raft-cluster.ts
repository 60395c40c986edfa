/**
 * Members of one group that run Raft, with the properties of the paper's figure 3 checked after each step: one leader
 * in a term, log matching, leader completeness. State machine safety is what every cluster checks.
 */
import type { NodeId } from '@kvorum/common';
import { raftCodec } from '../../src/lab/raft/codec.ts';
import type { RaftOptions } from '../../src/lab/raft/raft.ts';
import { Raft } from '../../src/lab/raft/raft.ts';
import type { RaftTypes } from '../../src/lab/raft/types.ts';
import type { ClusterOptions } from '../log-cluster.ts';
import { command, LogCluster } from '../log-cluster.ts';
import { TermLogs } from '../term-logs.ts';
import { raftText } from './raft-text.ts';

/** What a leader begins its term with. */
export const FIRST = '-';
export const emptyPayload = command(FIRST).payload;

export class RaftCluster extends LogCluster<RaftTypes, Raft> {
  readonly #logs = new TermLogs();

  constructor(ids: readonly NodeId[], options?: ClusterOptions, create = (raft: RaftOptions): Raft => new Raft(raft)) {
    const subject = {
      codec: raftCodec,
      blank: { term: 0, votedFor: 0, logTerms: [], decidedIndex: 0 },
      create: (raft: Omit<RaftOptions, 'emptyPayload'>) => create({ ...raft, emptyPayload }),
      messageText: raftText,
      isPart: () => false,
    };
    super(subject, ids, options);
  }

  /** It and whoever it reaches miss their leader, until it asks them for a vote. */
  override campaign(id: NodeId): void {
    const silence = { type: 'heartbeat-round', replies: new Map() } as const;
    for (const other of this.heartbeats(id).keys()) if (!this.replica(other).leading) this.step(other, [silence]);
    for (let i = 0; i <= this.ids.length && !this.replica(id).leading; i += 1) {
      const { packets } = this;
      this.packets = [];
      this.step(id, [silence]);
      const asks = this.packets.some(({ message }) => message.type === 'ask-pre-vote');
      this.packets = [...packets, ...this.packets];
      if (asks) return;
    }
  }

  protected override checkReplica(id: NodeId, replica: Raft): void {
    this.#logs.check(id, replica);
    if (replica.leading) this.#logs.checkLeader(id, replica, this.chosen.entries);
  }
}
