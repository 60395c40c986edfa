/** Replicas of one group that run Sequence Paxos. */
import type { NodeId } from '@kvorum/common';
import { compareBallots, ZERO_BALLOT } from '../src/sequence-paxos/ballot.ts';
import { sequencePaxosCodec } from '../src/sequence-paxos/codec.ts';
import type { Message } from '../src/sequence-paxos/messages.ts';
import { SequencePaxos } from '../src/sequence-paxos/sequence-paxos.ts';
import type { GroupHeartbeat, SequencePaxosTypes } from '../src/sequence-paxos/types.ts';
import type { ClusterOptions, Subject } from './log-cluster.ts';
import { LogCluster } from './log-cluster.ts';
import { messageText } from './transcript.ts';

export { command, stopSign } from './log-cluster.ts';

const sequencePaxos: Subject<SequencePaxosTypes, SequencePaxos> = {
  codec: sequencePaxosCodec,
  blank: { promisedBallot: ZERO_BALLOT, acceptedBallot: ZERO_BALLOT, decidedIndex: 0 },
  create: (options) => new SequencePaxos(options),
  messageText,
  isPart,
};

export class Cluster extends LogCluster<SequencePaxosTypes, SequencePaxos> {
  constructor(ids: readonly NodeId[], options?: ClusterOptions) {
    super(sequencePaxos, ids, options);
  }

  /** Makes a replica raise its ballot and prepare, by running heartbeat rounds in which no neighbour sees a leader. */
  override campaign(id: NodeId): void {
    const before = this.replica(id).heartbeat().ballot;
    for (let i = 0; i <= this.ids.length + 1; i += 1) {
      const replies = new Map<NodeId, GroupHeartbeat>();
      for (const [other, { leaderBallot }] of this.heartbeats(id)) {
        replies.set(other, { ballot: ZERO_BALLOT, leaderBallot, happy: false, leadingDecidedIndex: 0 });
      }
      this.step(id, [{ type: 'heartbeat-round', replies }]);
      if (compareBallots(this.replica(id).heartbeat().ballot, before) > 0) return;
    }
  }

  /** Does nothing: the checks of the decided entries cover the invariants of Sequence Paxos. */
  protected override checkReplica(): void {}
}

function isPart(message: Message): boolean {
  if (message.type === 'accept-sync') return message.entries.length < message.to - message.from;
  return message.type === 'promise' && message.suffixFrom + message.suffix.length < message.logLength;
}
