/**
 * Tells the results of renewals in log entries that are not applied yet, where the entries before them cannot matter.
 *
 * A session may refuse a command, and so may an entry that has done too much work. So only a _bare_ renewal is
 * foreseen: one without a session, which begins its entry.
 *
 * State: the lease time after the entries read, and what those may do to leases. Invariant: a foreseen
 * result is the one that applying the entry will give, and reveals nothing of the other unapplied commands.
 */
import type { Command, CommandResult, LeaseId, Query } from '@kvorum/common';
import { CommandCursor, isBasicType, unwrapped } from '@kvorum/common';
import { SUBLEASES_PER_REPLY_MAX } from '@kvorum/common/internal';
import type { Batch, LoggedCommand } from '../batch.ts';
import type { Lease } from './lease-record.ts';
import type { LeaseTable } from './lease-table.ts';

type Execute = Extract<LoggedCommand, { type: 'execute' }>;

/**
 * With much longer keys, the expiry at the start of an entry could do so much work that even a bare renewal is refused.
 */
export const FORECAST_KEY_BYTES_MAX = 2048;

export class RenewalForecast {
  readonly #leases: Pick<LeaseTable, 'get'>;
  readonly #hasKeysOf: (request: Execute) => boolean;
  #leaseMs: number;
  /** The deadlines that the foreseen renewals have set. */
  readonly #deadlines = new Map<LeaseId, number>();
  readonly #maybeGranted = new Set<LeaseId>();
  /** The leases that may have ended or gained a sublease. */
  readonly #maybeChanged = new Set<LeaseId>();
  #mayAllHaveEnded = false;

  /** Starts from an applied state, which may go on to apply the entries that were read. */
  constructor(leases: Pick<LeaseTable, 'get'>, leaseMs: number, hasKeysOf: (request: Execute) => boolean) {
    this.#leases = leases;
    this.#hasKeysOf = hasKeysOf;
    this.#leaseMs = leaseMs;
  }

  /** Reads the next entry. Returns the result of its first request, if that is a bare renewal with a certain result. */
  read({ elapsedMs, outageMs, commands: requests }: Batch): CommandResult | undefined {
    this.#leaseMs += elapsedMs - outageMs;
    const [first] = requests;
    const result = first?.type === 'execute' && isBareRenewal(first) ? this.#renew(first) : undefined;
    for (const request of requests) {
      if (request.type === 'recover' || request.type === 'cut') this.#mayAllHaveEnded = true;
      for (const command of coordinationCommandsOf(request)) this.#noteEffect(command);
    }
    return result;
  }

  #renew(request: Execute): CommandResult | undefined {
    if (!this.#hasKeysOf(request)) return undefined;
    const ids = leasesRenewedBy(request);
    if (!ids.every((id) => this.#isCertain(id))) return undefined;
    const found = ids.map((id) => this.#leases.get(id));
    if (found.reduce((sum, lease) => sum + (lease?.links.length ?? 0), 0) > SUBLEASES_PER_REPLY_MAX) return undefined;
    const leases = found.map((lease) => {
      if (lease?.principal !== (request.principal ?? 0)) return undefined;
      this.#deadlines.set(lease.id, this.#leaseMs + lease.ttlMs);
      return { grantedAt: lease.grantedAt, parts: lease.links };
    });
    return { type: 'renewed', leases };
  }

  #isCertain(id: LeaseId): boolean {
    if (this.#mayAllHaveEnded || this.#maybeChanged.has(id)) return false;
    const lease = this.#leases.get(id);
    return lease === undefined ? !this.#maybeGranted.has(id) : this.#deadlineOf(lease) > this.#leaseMs;
  }

  #deadlineOf({ id, deadlineMs }: Lease): number {
    return Math.max(deadlineMs, this.#deadlines.get(id) ?? 0);
  }

  #noteEffect(command: Command | Query): void {
    if (command.type === 'fence') this.#mayAllHaveEnded = true;
    if (!('lease' in command)) return;
    if (command.type === 'lease-grant' || command.type === 'lock') this.#maybeGranted.add(command.lease);
    else if (command.type !== 'lease-link' || command.part !== undefined) this.#maybeChanged.add(command.lease);
  }
}

/** Whether the request is one renewal and nothing else. */
export function isRenewal({ commands }: Execute): boolean {
  const cursor = new CommandCursor(commands);
  return commands.length === 1 && cursor.next() && cursor.type === 'lease-renew';
}

export function isBareRenewal(request: LoggedCommand): boolean {
  return request.type === 'execute' && request.session === 0 && isRenewal(request);
}

export function leasesRenewedBy(request: LoggedCommand): LeaseId[] {
  return [...coordinationCommandsOf(request)].flatMap((each) => (each.type === 'lease-renew' ? each.leases : []));
}

function* coordinationCommandsOf(request: LoggedCommand): Generator<Command | Query> {
  if (request.type !== 'execute') return;
  for (const cursor = new CommandCursor(request.commands); cursor.next();)
    if (!isBasicType(cursor.type)) yield unwrapped(cursor.decode());
}
