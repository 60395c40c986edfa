/** The requests of a sweep to the leaders of any groups. A request that fails abandons the pass. Stateless. */
import type { GroupId, GroupReply, GroupRequest, TransactionOperation } from '@kvorum/common';
import { encodeCommands, TRANSACTION_BYTES_MAX } from '@kvorum/common';
import type { Plan } from '@kvorum/common/internal';
import { batchesOfPlans, failedPlans, joinPlans, splitsOf } from '@kvorum/common/internal';
import { nodeRequest, soleOutcome } from '../../messages/sole-command.ts';
import type { Work } from '../../scheduling/job.ts';
import { abandon, sleep, waitForAll } from '../../scheduling/job.ts';
import type { FeatureHost } from '../feature-host.ts';

/** Leaves room for what two-phase commit adds to each step. */
const BATCH_BYTES_MAX = TRANSACTION_BYTES_MAX / 2;

export class SweepRequests {
  readonly #host: FeatureHost;
  readonly #group: GroupId;
  readonly #splits: number;
  readonly #nextSequence: () => number;

  /** `nextSequence` tells this node's transactions apart, because its coordinator joins those that it cannot. */
  constructor(host: FeatureHost, group: GroupId, nextSequence: () => number) {
    this.#host = host;
    this.#group = group;
    this.#splits = splitsOf(host.layout());
    this.#nextSequence = nextSequence;
  }

  /** A pass relies on one division of the keys, so a split ends the sweep. */
  get isOutdated(): boolean {
    return splitsOf(this.#host.layout()) !== this.#splits;
  }

  /** Sends the requests at once, and returns their replies in order. It fails if any request is refused. */
  *ask(requests: readonly GroupRequest[]): Work<readonly GroupReply[]> {
    if (requests.length === 0) return [];
    const replies = yield* waitForAll<GroupRequest, GroupReply>(requests, (request, reply) =>
      this.#host.sendToLeader({ ...request, splits: this.#splits }, { reply }),
    );
    // A reply may come in the middle of a replica's step.
    yield* sleep(0);
    if (replies.some(isRefusal)) yield* abandon();
    return replies;
  }

  /**
   * Commits the cleanups whose checks hold, in few transactions across any groups. The first operation of each must lie
   * in the sweeping group. It fails unless each transaction is committed or rejected.
   */
  *commit(cleanups: readonly Plan[]): Work {
    for (let batch of batchesOfPlans(cleanups, BATCH_BYTES_MAX))
      while (batch.length > 0) {
        const [reply] = yield* this.ask([this.#transactionOf(joinPlans(batch))]);
        const result = soleOutcome(reply as GroupReply);
        if (result.type !== 'verdict' || result.outcome.type === 'failed') return yield* abandon();
        if (result.outcome.type === 'committed') break;
        const failed = failedPlans(batch, result.outcome.failed);
        batch = batch.filter((cleanup) => !failed.has(cleanup));
      }
  }

  #transactionOf({ checks, operations }: Plan): GroupRequest {
    const { key } = operations[0] as TransactionOperation;
    const command = { type: 'distributed', key, checks, operations } as const;
    const commands = encodeCommands([{ sequence: this.#nextSequence(), command }]);
    return { ...nodeRequest(this.#group, command), commands };
  }
}

function isRefusal(reply: GroupReply): boolean {
  return (reply.type === 'results' ? soleOutcome(reply) : reply).type === 'refused';
}
