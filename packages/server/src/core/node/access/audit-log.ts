/**
 * Logs and counts admin actions and denials.
 *
 * State: the lines written and dropped in the current period of `logThrottleMs`. Invariant: each kind has its own
 * budget, so a flood of denials hides no admin action.
 */
import type {
  AccessRequest,
  Clock,
  ClusterChange,
  CommandBlock,
  Logger,
  Metrics,
  RequestBody,
  Timings,
} from '@kvorum/common';
import { CommandCursor, formatAddress, isTokenName, nodeName } from '@kvorum/common';
import type { ClientFilter } from '@kvorum/common/internal';
import { definitionOfCommand } from '@kvorum/common/internal';
import type { Refused } from '../../messages/replies.ts';

type Kind = 'action' | 'denial';

const LINES_PER_PERIOD: Readonly<Record<Kind, number>> = { action: 100, denial: 10 };

/** The sender of a request. */
export interface Caller {
  readonly principal: string;
  readonly remote: string | undefined;
}

export class AuditLog {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #logger: Logger;
  readonly #metrics: Metrics;
  readonly #periodMs: number;
  #periodEndMs = -Infinity;
  #counts: Record<Kind, number> = { action: 0, denial: 0 };

  constructor(ports: { clock: Pick<Clock, 'monotonicMs'>; logger: Logger }, metrics: Metrics, timings: Timings) {
    this.#clock = ports.clock;
    this.#logger = ports.logger;
    this.#metrics = metrics;
    this.#periodMs = timings.logThrottleMs;
  }

  onAction(caller: Caller, action: string): void {
    this.#metrics.counter('admin_actions_total').add(1);
    if (this.#admit('action'))
      this.#logger.info(`${caller.principal} requests: ${action}`, { audit: 'action', ...caller });
  }

  onDenial(caller: Caller, what: string, { code, message }: Refused): void {
    this.#metrics.counter('access_denied_total', { reason: code === 'forbidden' ? code : 'unauthenticated' }).add(1);
    if (!this.#admit('denial')) return;
    const who = caller.remote === undefined ? caller.principal : `${caller.principal} at ${caller.remote}`;
    this.#logger.warn(`denied ${what} to ${who}: ${message}`, { audit: 'denial', ...caller, code });
  }

  /** Reports the dropped lines of a period that has ended. */
  flush(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#periodEndMs) return;
    for (const audit of ['action', 'denial'] as const) {
      const dropped = this.#counts[audit] - LINES_PER_PERIOD[audit];
      if (dropped <= 0) continue;
      this.#logger.warn(`${dropped} more ${audit}s in the last ${this.#periodMs / 1000} s were not logged`, {
        audit,
        dropped,
      });
    }
    this.#counts = { action: 0, denial: 0 };
    this.#periodEndMs = nowMs + this.#periodMs;
  }

  #admit(kind: Kind): boolean {
    this.flush();
    this.#counts[kind] += 1;
    return this.#counts[kind] <= LINES_PER_PERIOD[kind];
  }
}

/**
 * Describes a request that changes the cluster, copies all its data or breaks the lock of another token; undefined for
 * any other.
 */
export function adminAction(body: RequestBody): string | undefined {
  switch (body.type) {
    case 'change':
      return body.dryRun ? undefined : `cluster ${describeChange(body.change)}`;
    case 'finalize':
      return 'cluster finalize';
    case 'scrub':
      return 'cluster scrub';
    case 'clients':
      return body.disconnect ? `disconnect the clients with ${describeFilter(body.filter)}` : undefined;
    case 'export':
      return `backup of group ${body.group}`;
    case 'access':
      return describeAccess(body.request);
    case 'group':
      return body.request.type === 'execute' ? describeCommands(body.request.commands) : undefined;
    default:
      return undefined;
  }
}

/** Names the first audited command only, which bounds the line. */
function describeCommands(commands: CommandBlock): string | undefined {
  for (const cursor = new CommandCursor(commands); cursor.next();) {
    const text = definitionOfCommand(cursor.type).auditText?.(cursor.decode());
    if (text !== undefined) return text;
  }
  return undefined;
}

/** Renders a filter without secrets. A user may give the token itself in place of its name. */
function describeFilter(filter: ClientFilter): string {
  return JSON.stringify(filter).replaceAll(/kvorum_[\w-]+/g, '(withheld)');
}

function describeChange(change: ClusterChange): string {
  if (change.type === 'add') return `add ${change.addresses.map(formatAddress).join(' ')}`;
  if (change.type === 'drain') return `drain ${change.nodes.map(nodeName).join(' ')}`;
  if (change.type === 'recover') return `recover without ${change.lost.map(nodeName).join(' ')}`;
  if (change.type === 'quotas') return `quotas ${JSON.stringify(change.quotas)}`;
  if (change.type === 'leaders') {
    if (change.singleLeader === undefined) return 'leaders even';
    const { preferred } = change.singleLeader;
    return preferred === undefined ? 'leaders single' : `leaders single ${nodeName(preferred)}`;
  }
  if (change.type === 'partitions') return `partitions ${change.count}`;
  return change.type === 'replication' ? `replication ${change.factor}` : change.type;
}

function describeAccess(request: AccessRequest): string | undefined {
  if (request.type === 'enforce') return 'security enforce';
  if (request.type === 'backup') return 'backup of the tokens';
  if ('set' in request) return `${request.dryRun ? 'check before a ' : ''}restore of the tokens`;
  if (request.type !== 'create' && request.type !== 'revoke') return undefined;
  // A user may give the token itself in place of its name.
  const isSafe = isTokenName(request.name) && !request.name.startsWith('kvorum_');
  const action = `token ${request.type} ${isSafe ? request.name : '(name withheld)'}`;
  return request.type === 'create' ? `${action} with the role ${request.role}` : action;
}
