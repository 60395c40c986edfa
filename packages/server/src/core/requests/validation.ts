/**
 * Validates a request before it is routed: its sizes, the group of its keys, and whether the group's protocol supports
 * it. Keys are judged under the splits by which the request was routed. Only the replica compares those with its own,
 * because a refusal here would hide the result of an earlier attempt.
 *
 * Stateless. Invariants: a batch is accepted or refused as a whole; valid basic commands and gets are checked
 * without decoding them, except those with a long named key.
 */
import type {
  Clock,
  Command,
  ExecuteRequest,
  GetBlock,
  GroupId,
  GroupReply,
  GroupRequest,
  Layout,
  LocalRead,
  OperationType,
  Problem,
  Query,
} from '@kvorum/common';
import {
  changesRestoreMarker,
  COMMAND_BYTES_PER_REQUEST_MAX,
  CommandCursor,
  GetCursor,
  groupOfKey,
  METADATA_GROUP,
  METADATA_PROTOCOL,
  operationProblem,
  operationTypes,
  routingKey,
  sizeProblem,
  tagProblem,
  unwrapped,
} from '@kvorum/common';
import { definitionOf, groupsOfSteps, layoutAfter, splitsOf } from '@kvorum/common/internal';
import { soleCommand } from '../messages/sole-command.ts';
import { limitRefusal, refusal, refusalOf, wrongGroup } from '../messages/replies.ts';
import { isExemptFromSplits } from '../state/splits/other-splits.ts';
import type { RouterHost } from './router-host.ts';

/** The commands that two-phase commit and the sweep send between nodes. A `decide` never leaves its coordinator. */
const BETWEEN_NODES: ReadonlySet<OperationType> = new Set([
  'prepare',
  'finish',
  'resolve',
  'forget',
  'reserve',
  'index-unregister',
]);

const SPLIT_UNSEEN = refusal('unavailable', 'the request was routed after a split that this node has not seen yet');

/**
 * The refusal of an invalid request. A valid one yields the type of its only command, unless that was checked without
 * decoding it.
 */
export type Validation = GroupReply | OperationType | undefined;

export class RequestValidator {
  readonly #host: RouterHost;

  constructor(host: RouterHost) {
    this.#host = host;
  }

  check(request: GroupRequest): Validation {
    if (request.group === METADATA_GROUP) return refusal('bad-request', 'group 0 holds the layout, not keys');
    const isRouted = request.type !== 'revision' && request.type !== 'open-session';
    const layout = isRouted ? this.#layoutOf(request) : this.#host.layout();
    if (layout === undefined) return SPLIT_UNSEEN;
    if (request.group >= layout.groups.length) return wrongGroup(layout, `there is no group ${request.group}`);
    if (request.type === 'revision') return undefined;
    if (request.type === 'open-session') return this.#checkSupported(request.group, layout, request.type);
    if (request.type === 'execute') return this.#checkCommands(request, layout);
    const { query, group } = request;
    const problem =
      query.type === 'gets' ? this.#checkGets(query, group, layout) : this.#checkOperation(query, group, layout);
    return request.type === 'local-read' ? (problem ?? this.#checkLevel(request, layout)) : problem;
  }

  /**
   * Like `check`, for a request that a peer has forwarded. Followers would reject an invalid command in this node's
   * log.
   */
  checkForwarded(request: GroupRequest): Validation {
    const { group } = request;
    const command = request.type === 'execute' && request.session === 0 ? soleCommand(request)?.decode() : undefined;
    if (command === undefined || !BETWEEN_NODES.has(command.type) || group === METADATA_GROUP)
      return this.check(request);
    const layout = isExemptFromSplits(command.type) ? this.#host.layout() : this.#layoutOf(request);
    if (layout === undefined) return SPLIT_UNSEEN;
    return this.#checkOperation(command, group, layout) ?? command.type;
  }

  /** The layout as it routed the request; undefined if this node has not seen that split yet. */
  #layoutOf({ splits = 0 }: GroupRequest): Layout | undefined {
    const layout = this.#host.layout();
    return splits > splitsOf(layout) ? undefined : layoutAfter(layout, splits);
  }

  /** One invalid command refuses the batch. The client can resend the others without it. */
  #checkCommands({ session, group, commands }: ExecuteRequest, layout: Layout): Validation {
    if (session === 0) return refusal('bad-request', 'session 0 is reserved');
    const offered = this.#host.protocols.get(layout.groups[group]?.protocol ?? '')?.traits.operations;
    for (const command = new CommandCursor(commands); command.next();) {
      const isInGroup = groupOfKey(layout, command.bytes, command.keyStart, command.keyEnd) === group;
      if (isInGroup && command.fits(this.#host.settings.limits) && offered?.has(command.type) === true) continue;
      const decoded = command.decode();
      const { type } = unwrapped(decoded);
      if (definitionOf(type).isInternal === true) return refusal('bad-request', `only nodes may send ${type}`);
      if (type === 'distributed' && commands.length > 1)
        return refusal('bad-request', 'a transaction across partitions needs a request of its own');
      const problem = this.#checkOperation(decoded, group, layout);
      if (problem !== undefined || commands.length === 1) return problem ?? type;
    }
    return commands.length === 1
      ? undefined
      : this.#checkBatch('command', commands.length, commands.weight, group, layout);
  }

  #checkGets(gets: GetBlock, group: GroupId, layout: Layout): GroupReply | undefined {
    for (const get = new GetCursor(gets); get.next();) {
      const { keyStart, keyEnd } = get;
      const fits = sizeProblem(keyEnd - keyStart, 0, this.#host.settings.limits) === undefined;
      if (fits && groupOfKey(layout, gets.bytes, keyStart, keyEnd) === group) continue;
      const problem = this.#checkOperation(get.decode(), group, layout);
      if (problem !== undefined) return problem;
    }
    return this.#checkBatch('get', gets.length, gets.bytes.length, group, layout);
  }

  #checkBatch(what: string, count: number, bytes: number, group: GroupId, layout: Layout): GroupReply | undefined {
    if (bytes > COMMAND_BYTES_PER_REQUEST_MAX) {
      const message = `the ${count} ${what}s have ${bytes} bytes; the limit for a batch is ${COMMAND_BYTES_PER_REQUEST_MAX}`;
      return limitRefusal('request-size', message);
    }
    // Register protocols serve each operation separately, and one may take much longer than another.
    const protocol = layout.groups[group]?.protocol ?? '';
    if (this.#host.protocols.get(protocol)?.traits.order === 'log') return undefined;
    return refusal('unsupported', `group ${group} runs ${protocol}, which accepts only one ${what} per request`);
  }

  #checkOperation(operation: Command | Query, group: GroupId, layout: Layout): GroupReply | undefined {
    // A restore begins with a scan, and only the groups that can scan keep a marker.
    if (operation.key.length === 0 && changesRestoreMarker(operation))
      return this.#checkSupported(group, layout, 'scan');
    const unavailable = this.#checkSupported(group, layout, operation.type);
    if (unavailable !== undefined) return unavailable;
    const problem = operationProblem(operation, this.#host.settings.limits) ?? spanProblem(layout, operation);
    if (problem !== undefined) return refusalOf(problem);
    const key = routingKey(operation);
    if (key !== undefined && groupOfKey(layout, key) !== group) {
      return wrongGroup(layout, `the key is not in group ${group}`);
    }
    const definition = definitionOf(operation.type);
    // Few definitions have this check, and only those pay for reading the clock.
    const misplaced = definition.targetProblem?.(operation, {
      group,
      layout,
      revisionMax: revisionCap(this.#host.clock),
    });
    return misplaced && refusalOf(misplaced);
  }

  /** Refuses an operation that the group's protocol does not implement. */
  #checkSupported(group: GroupId, layout: Layout, what: OperationType | 'open-session'): GroupReply | undefined {
    const name = layout.groups[group]?.protocol ?? '';
    const protocol = this.#host.protocols.get(name);
    const traits = protocol?.traits;
    if (what === 'open-session' ? traits?.sessions === true : traits?.operations.has(what) === true) return undefined;
    if (protocol === undefined)
      return refusal('unsupported', `group ${group} runs ${name}, which this node does not know`);
    const feature = what === 'open-session' ? 'sessions' : definitionOf(what).displayName;
    const isBasic = what === 'open-session' || operationTypes.has(what);
    const remedy = isBasic ? '' : `; use a protocol with a log, such as ${METADATA_PROTOCOL}`;
    return refusal('unsupported', `group ${group} runs ${name}, which does not support ${feature}${remedy}`);
  }

  /** A linearizable protocol satisfies every consistency level, and every protocol satisfies `eventual`. */
  #checkLevel({ group, floor, ageMsMax, after }: LocalRead, layout: Layout): GroupReply | undefined {
    const name = layout.groups[group]?.protocol ?? '';
    const levels = this.#host.protocols.get(name)?.traits.levels ?? [];
    const isEventual = floor === undefined && ageMsMax === undefined && after === undefined;
    if (isEventual || levels.includes('linearizable')) return undefined;
    const instead = `use eventual, or omit the level for a read that is ${levels.join(', ')} within the group`;
    return refusal(
      'unsupported',
      `group ${group} runs ${name}, which does not offer this consistency level; ${instead}`,
    );
  }
}

/** A client sends `atomic` whenever the keys happen to be in one group. */
function spanProblem(layout: Layout, operation: Command | Query): Problem | undefined {
  const command = unwrapped(operation);
  if (command.type !== 'atomic') return undefined;
  return groupsOfSteps(layout, command).size === 1 ? undefined : tagProblem(layout, command);
}

/**
 * Caps the revision that a client claims to have seen at one revision per microsecond since 1970. No group advances
 * that fast, so even after a false claim has raised every group to the cap, the revisions that honest clients see later
 * still pass unchanged.
 */
export function capClaimedRevision(request: GroupRequest, clock: Pick<Clock, 'wallMs'>): GroupRequest {
  if (request.type === 'read' || request.type === 'open-session') return request;
  const cap = revisionCap(clock);
  if (request.type === 'execute' && request.after > cap) return { ...request, after: cap };
  if (request.type === 'revision' && request.atLeast > cap) return { ...request, atLeast: cap };
  if (request.type === 'local-read' && request.after !== undefined && request.after.revision > cap)
    return { ...request, after: { ...request.after, revision: cap } };
  return request;
}

function revisionCap(clock: Pick<Clock, 'wallMs'>): number {
  return Math.max(2 ** 50, clock.wallMs() * 1000);
}
