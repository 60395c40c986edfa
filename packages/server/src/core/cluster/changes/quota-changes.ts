/**
 * Joins concurrent changes of quotas into one change of the layout. Separate proposals would conflict, and only one
 * would succeed per round.
 *
 * State: the requests that wait for the batch in flight. A batch that is invalid is halved, so that only its invalid
 * requests fail.
 */
import type { ReplyBody } from '@kvorum/common';
import type { Quota } from '@kvorum/common/internal';

type Reply = (body: ReplyBody) => void;
type Propose = (quotas: readonly Quota[], reply: Reply) => void;

interface Request {
  readonly quotas: readonly Quota[];
  readonly reply: Reply;
}

/** Bounds the depth of the recursion when all requests are invalid. */
const BATCH_MAX = 64;

export class QuotaChanges {
  readonly #defer: (next: () => void) => void;
  readonly #propose: Propose;
  readonly #waiting: Request[] = [];
  #isBusy = false;

  constructor(defer: (next: () => void) => void, propose: Propose) {
    this.#defer = defer;
    this.#propose = propose;
  }

  add(quotas: readonly Quota[], reply: Reply): void {
    this.#waiting.push({ quotas, reply });
    if (!this.#isBusy) this.#next();
  }

  #next(): void {
    this.#isBusy = this.#waiting.length > 0;
    if (this.#isBusy) this.#run(this.#waiting.splice(0, BATCH_MAX), () => this.#defer(() => this.#next()));
  }

  #run(batch: readonly Request[], done: () => void): void {
    const quotas = batch.flatMap((request) => request.quotas);
    this.#propose(quotas, (body) => {
      const half = batch.length >> 1;
      if (half > 0 && body.type === 'refused' && body.code !== 'outcome-unknown')
        return this.#run(batch.slice(0, half), () => this.#run(batch.slice(half), done));
      for (const { reply } of batch) reply(body);
      done();
    });
  }
}
