/** The applicable index: a replica may apply an entry once it is decided and on the replica's own disk. */
import { describe, expect, it } from 'vitest';
import { SequencePaxos } from '../src/index.ts';
import { defaultProtocolLimits } from '../src/protocol-limits.ts';
import type { Message } from '../src/sequence-paxos/messages.ts';
import { ballot, entries } from './lone.ts';

describe('rule 7, on disk: the applied state is never ahead of the durable log', () => {
  it('a follower that knows an entry to be decided applies it once its own write is done', () => {
    const replica = new SequencePaxos({ self: 2, members: [1, 2, 3], limits: defaultProtocolLimits });
    const leaderBallot = ballot(1, 1);
    const receive = (message: Message) => replica.step([{ type: 'message', from: 1, message }]);
    receive({ type: 'prepare', ballot: leaderBallot, acceptedBallot: ballot(0, 0), logLength: 0, suffixFrom: 0 });
    const effects = receive({
      type: 'accept-sync',
      ballot: leaderBallot,
      from: 0,
      to: 2,
      at: 0,
      entries: entries('a b'),
      decidedIndex: 2,
    });
    expect(replica.decidedIndex).toBe(2);
    expect(replica.applicableIndex).toBe(0);
    const receipt = effects.persist?.receipt;
    expect(receipt).toEqual({ acceptedBallot: leaderBallot, logLength: 2 });
    if (receipt !== undefined) replica.step([{ type: 'persisted', receipt }]);
    expect(replica.applicableIndex).toBe(2);
  });
});
