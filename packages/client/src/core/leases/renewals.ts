/**
 * Sends renewals of lease parts, either at once or joined with the others of the same turn and group.
 *
 * State: the renewals that wait for the end of the turn. Invariant: a group that does not answer delays only its own renewals.
 */
import type { GroupId, LeaseId, RenewedLease } from '@kvorum/common';
import { KvorumError, LEASES_PER_COMMAND_MAX, NO_KEY } from '@kvorum/common';
import type { RenewPart } from './lease-protocol.ts';
import type { ReplyOf, Requests } from './requests.ts';
import type { Action, Callback } from './steps.ts';

/** The core retries a batch for this long. The keeper then starts a new one, whose acknowledgement proves more. */
const BATCH_TIMEOUT_MS = 3000;

interface Renewal {
  readonly lease: LeaseId;
  readonly done: Callback<RenewedLease | undefined>;
}

export class Renewals {
  readonly #requests: Requests;
  #waiting = new Map<GroupId, Renewal[]>();

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  readonly single: RenewPart = (lease, group) => (timeoutMs, done) =>
    this.#command(group, [lease])(timeoutMs, (reply) => done(reply instanceof KvorumError ? reply : reply.leases[0]));

  /** The action has the batch's timeout, and cannot be stopped. */
  readonly batched: RenewPart = (lease, group) => (_timeoutMs, done) => {
    if (this.#waiting.size === 0) this.#requests.clock.defer(() => this.#flush());
    const renewals = this.#waiting.get(group) ?? [];
    this.#waiting.set(group, renewals);
    renewals.push({ lease, done });
    return () => undefined;
  };

  #flush(): void {
    const waiting = this.#waiting;
    this.#waiting = new Map();
    for (const [group, renewals] of waiting)
      while (renewals.length > 0) this.#send(group, renewals.splice(0, LEASES_PER_COMMAND_MAX));
  }

  #send(group: GroupId, batch: readonly Renewal[]): void {
    const leases = batch.map(({ lease }) => lease);
    this.#command(group, leases)(BATCH_TIMEOUT_MS, (reply) => {
      for (const [index, { done }] of batch.entries()) done(reply instanceof KvorumError ? reply : reply.leases[index]);
    });
  }

  #command(group: GroupId, leases: readonly LeaseId[]): Action<ReplyOf<'renewed'>> {
    return this.#requests.send({ type: 'lease-renew', key: NO_KEY, leases }, 'renewed', group);
  }
}
