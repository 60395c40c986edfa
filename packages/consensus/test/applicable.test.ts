/** The applicable index: a replica may apply an entry once it is decided and on the replica's own disk. */
import { describe, expect, it } from 'vitest';
import { SequencePaxos } from '../src/index.ts';
import { defaultProtocolLimits } from '../src/protocol-limits.ts';
import { ballot, entries } from './lone.ts';

describe('rule 7, on disk: the applied state is never ahead of the durable log', () => {
  it('a follower that knows an entry to be decided applies it once its own write is done', () => {
    const replica = new SequencePaxos({ self: 2, members: [1, 2, 3], limits: defaultProtocolLimits });
    const leading = ballot(1, 1);
    const message = (m: Parameters<typeof replica.step>[0][number] & { type: 'message' }) => replica.step([m]);
    message({
      type: 'message',
      from: 1,
      message: { type: 'prepare', ballot: leading, acceptedBallot: ballot(0, 0), logLength: 0, suffixFrom: 0 },
    });
    const effects = message({
      type: 'message',
      from: 1,
      message: {
        type: 'accept-sync',
        ballot: leading,
        from: 0,
        to: 2,
        at: 0,
        entries: entries('a b'),
        decidedIndex: 2,
      },
    });
    expect(replica.decidedIndex).toBe(2);
    expect(replica.applicableIndex).toBe(0);
    const receipt = effects.persist?.receipt;
    expect(receipt).toEqual({ acceptedBallot: leading, logLength: 2 });
    if (receipt !== undefined) replica.step([{ type: 'persisted', receipt }]);
    expect(replica.applicableIndex).toBe(2);
  });
});
