/**
 * Joins the renewals of one turn into one command per group address and 1,000 leases, or fewer if their subleases may
 * not fit into one reply.
 *
 * State: the renewals that wait for the end of the turn. Invariants: each renewal completes once, by its own timeout; a
 * group that does not answer delays only its own renewals.
 */
import type { CancelTimer, LeaseId, RenewedLease } from '@kvorum/common';
import { KvorumError, LEASES_PER_COMMAND_MAX, NO_KEY, PARTITIONS_MAX } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { SUBLEASES_PER_REPLY_MAX } from '@kvorum/common/internal';
import type { RenewSublease } from './lease-protocol.ts';
import type { Requests } from '../procedures/requests.ts';
import type { Callback } from '../steps/steps.ts';

/** A renewal whose timeout is this close to that of its batch needs no timer of its own. */
const SHARED_TIMEOUT_MS = 100;

interface Renewal {
  readonly lease: LeaseId;
  readonly timeoutMs: number;
  /** Undefined once it was called. */
  done: Callback<RenewedLease | undefined> | undefined;
  cancelTimer: CancelTimer | undefined;
}

export class Renewals {
  readonly #requests: Requests;
  /** By a number that is unique to the address. */
  #waiting = new Map<number, { readonly address: GroupAddress; readonly renewals: Renewal[] }>();

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  readonly renewSublease: RenewSublease = (lease, address) => (timeoutMs, done) => {
    if (this.#waiting.size === 0) this.#requests.clock.defer(() => this.#flush());
    const renewal: Renewal = { lease, timeoutMs, done, cancelTimer: undefined };
    const key = address.splits * PARTITIONS_MAX + address.group;
    const batch = this.#waiting.get(key) ?? { address, renewals: [] };
    this.#waiting.set(key, batch);
    batch.renewals.push(renewal);
    return (reason) => complete(renewal, reason);
  };

  #flush(): void {
    const waiting = this.#waiting;
    this.#waiting = new Map();
    const count = Math.min(LEASES_PER_COMMAND_MAX, Math.floor(SUBLEASES_PER_REPLY_MAX / this.#requests.partitions));
    for (const { address, renewals } of waiting.values())
      while (renewals.length > 0) this.#send(address, renewals.splice(0, count));
  }

  #send(address: GroupAddress, batch: readonly Renewal[]): void {
    const timeoutMs = Math.max(...batch.map((renewal) => renewal.timeoutMs));
    for (const renewal of batch) {
      if (renewal.done === undefined || renewal.timeoutMs + SHARED_TIMEOUT_MS >= timeoutMs) continue;
      renewal.cancelTimer = this.#requests.failAfter(renewal.timeoutMs, (error) => complete(renewal, error));
    }
    const command = { type: 'lease-renew', key: NO_KEY, leases: batch.map(({ lease }) => lease) } as const;
    const send = this.#requests.send(command, 'renewed', address);
    send(timeoutMs, (reply) => {
      for (const [index, renewal] of batch.entries())
        complete(renewal, reply instanceof KvorumError ? reply : reply.leases[index]);
    });
  }
}

function complete(renewal: Renewal, outcome: RenewedLease | undefined | KvorumError): void {
  const { done } = renewal;
  renewal.done = undefined;
  renewal.cancelTimer?.();
  done?.(outcome);
}
