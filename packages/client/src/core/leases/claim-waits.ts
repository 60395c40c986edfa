/**
 * Waits for the change of a claim. The first waiters of a client each watch their own claim. Further ones use the lease
 * feed, so the number of watches does not grow with the number of waiters.
 *
 * State: the number of waiters with a watch of their own.
 */
import type { Change, GroupId, Version } from '@kvorum/common';
import type { Keeper } from './keeper.ts';
import type { Requests } from '../procedures/requests.ts';
import type { Action, Callback } from '../steps/steps.ts';
import { waiting } from '../steps/steps.ts';

export const OWN_WATCHES_MAX = 128;
const POLL_MS = 1000;

export interface WaitingClaim {
  readonly name: Uint8Array;
  readonly group: GroupId;
  readonly token: Version;
  /** The claim was waiting at this revision. */
  readonly from: Version;
}

export class ClaimWaits {
  readonly #requests: Requests;
  readonly #keeper: Keeper;
  #ownWatches = 0;

  constructor(requests: Requests, keeper: Keeper) {
    this.#requests = requests;
    this.#keeper = keeper;
  }

  /** The result is undefined if the caller must read the claim's state. Never completes before it has returned. */
  next(claim: WaitingClaim): Action<Change | undefined> {
    return waiting((finish, timeoutMs) => [this.#requests.failAfter(timeoutMs, finish), this.#listen(claim, finish)]);
  }

  #listen(claim: WaitingClaim, finish: Callback<Change | undefined>): () => void {
    if (this.#ownWatches < OWN_WATCHES_MAX) return this.#watch(claim, finish);
    const read = (): void => finish(undefined);
    const listener = { onChange: finish, onMissed: read, onUnavailable: read };
    return this.#keeper.feedOf(claim.group).follow(claim.token, claim.from, listener);
  }

  #watch({ name, group, token, from }: WaitingClaim, finish: Callback<Change | undefined>): () => void {
    const read = (): void => finish(undefined);
    let cancelPoll: (() => void) | undefined;
    const subscription = this.#requests.subscribe(
      { type: 'lock', name, token },
      { group, from },
      {
        onProgress: (_group, _from, _to, changes) => {
          if (changes.length > 0) finish(changes.at(-1));
        },
        onReset: read,
        onStale: read,
        onError: (error) => {
          // The application's watches may have used up the connection's limit.
          if (error.code === 'limit-exceeded') cancelPoll = this.#requests.clock.setTimer(POLL_MS, read);
          else finish(error);
        },
      },
    );
    this.#ownWatches += 1;
    return () => {
      this.#ownWatches -= 1;
      subscription.close();
      cancelPoll?.();
    };
  }
}
