/**
 * Members of one group that run Multi-Paxos, with what it relies on checked after each step: one leader in a ballot,
 * and an entry's ballot and position tell all that is before it.
 */
import type { NodeId } from '@kvorum/common';
import { multiPaxosCodec } from '../../src/lab/multi-paxos/codec.ts';
import type { MultiPaxosTypes } from '../../src/lab/multi-paxos/types.ts';
import { MultiPaxos } from '../../src/lab/multi-paxos/multi-paxos.ts';
import type { ClusterOptions, Subject } from '../log-cluster.ts';
import { LogCluster } from '../log-cluster.ts';
import { TermLogs } from '../term-logs.ts';
import { multiPaxosText } from './multi-paxos-text.ts';

const multiPaxos: Subject<MultiPaxosTypes, MultiPaxos> = {
  codec: multiPaxosCodec,
  blank: { term: 0, logTerms: [], accepted: [], decidedIndex: 0 },
  create: (options) => new MultiPaxos(options),
  messageText: multiPaxosText,
  isPart: (message) => message.type === 'promise' && message.from + message.entries.length < message.logLength,
};

export class MultiPaxosCluster extends LogCluster<MultiPaxosTypes, MultiPaxos> {
  readonly #logs = new TermLogs();
  readonly #roundsPerCampaign: number;

  /** `roundsPerCampaign`: 2, or 3 so that who heard its leader a moment ago takes a ballot, too. */
  constructor(ids: readonly NodeId[], options?: ClusterOptions, roundsPerCampaign = 2) {
    super(multiPaxos, ids, options);
    this.#roundsPerCampaign = roundsPerCampaign;
  }

  /** It hears nobody, for some rounds or until it takes a ballot. */
  override campaign(id: NodeId): void {
    const { term } = this.replica(id).heartbeat();
    const rounds = term === 0 ? 3 : this.#roundsPerCampaign;
    for (let i = 0; i < rounds && !this.replica(id).leading && this.replica(id).heartbeat().term === term; i += 1) {
      this.step(id, [{ type: 'heartbeat-round', replies: new Map() }]);
    }
  }

  protected override checkReplica(id: NodeId, replica: MultiPaxos): void {
    this.#logs.check(id, replica);
    if (replica.leading) this.#logs.checkLeader(id, replica, this.chosen.entries);
  }
}
