/**
 * From a request to the replica that serves it: stage 3 of the data path. Checks what the client sent, answers with a
 * redirect, or passes the request on to a node that can reach the leader.
 *
 * State: requests that were passed on and not answered, and which revision each leader last named. Invariants: each request is answered once; a request makes at most
 * `forwardHopsMax` hops; one whose answer was lost is answered as unknown, never dropped silently.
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
  NodeId,
  OperationType,
  Query,
  Settings,
  Version,
} from '@kvorum/common';
import {
  changesRestoreMarker,
  clusterVersionOf,
  COMMAND_BYTES_PER_REQUEST_MAX,
  CommandCursor,
  GetCursor,
  groupOfKey,
  isRead,
  isReadReply,
  METADATA_GROUP,
  nodeName,
  operationProblem,
  routingKey,
  sizeProblem,
} from '@kvorum/common';
import { mark } from '../marks.ts';
import type { PeerMessage } from '../peer-protocol.ts';
import { noAnswer, notLeader, refusal, wrongGroup } from '../replies.ts';
import type { GroupReplica, Waiter } from '../replication/group-replica.ts';
import type { ProtocolTable } from '../replication/replication-protocol.ts';
import { gate, gateRestoreMarker } from '../versions/feature-gate.ts';

export interface RouterHost {
  readonly self: NodeId;
  /** Of this node, and of a peer as far as it is known. */
  readonly incarnation: number;
  incarnationOf(node: NodeId): number;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly settings: Settings;
  readonly protocols: ProtocolTable;
  layout(): Layout | undefined;
  replica(group: GroupId): GroupReplica | undefined;
  /** Whether the failure detector has no doubts about the peer. */
  isAlive(node: NodeId): boolean;
  send(to: NodeId, message: PeerMessage): void;
  /** Whether a node asks with it for another layout: the only thing that the metadata group is there for. */
  isLayoutChange(request: GroupRequest): boolean;
  /** For whoever counts, or watches who is waited for. */
  onForward?(reason: ElsewhereReason, to: NodeId): void;
  onRedirect?(reason: ElsewhereReason): void;
}

/** Why this node does not answer a request itself. */
export type ElsewhereReason = 'not-leader' | 'not-member';

interface Forwarded {
  readonly waiter: Waiter;
  readonly to: NodeId;
  /** The incarnation of that node which it was meant for. */
  readonly incarnation: number;
  readonly isRead: boolean;
  /** Heartbeat rounds its answer may still take. */
  roundsLeft: number;
}

interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** An age is measured by one clock, which may show 19 seconds when 20 have passed. */
const CLOCK_DRIFT = 20 / 19;

/** A question for the latest revision, and the bounded reads that wait for its answer. */
interface Question {
  readonly asked: Moment;
  readonly reads: { readonly waiter: Waiter; readonly read: (revision: Version) => void }[];
  /** Nobody waits for it any more, so that it may never be answered. */
  readonly isAbandoned: () => boolean;
}

/** So that the ids of one incarnation are not those of another. */
const FORWARDS_PER_INCARNATION = 2 ** 28;

export class Router {
  readonly #host: RouterHost;
  readonly #forwarded = new Map<number, Forwarded>();
  /** Requests that change something and were passed on to this node lately, by sender and id: of this period and of the one before. */
  #taken = new Set<string>();
  #takenBefore = new Set<string>();
  #rounds = 0;
  #lastForward: number;
  /** What a linearizable read had to see when the leader was last asked for it, by group. */
  readonly #revisions = new Map<GroupId, { readonly revision: Version; readonly asked: Moment }>();
  /** The latest one by group, while it is under way. */
  readonly #questions = new Map<GroupId, Question>();

  constructor(host: RouterHost) {
    this.#host = host;
    this.#lastForward = host.incarnation * FORWARDS_PER_INCARNATION;
  }

  /** Serves a client's request; `forward` allows passing it on. */
  submit(request: GroupRequest, forward: boolean, waiter: Waiter): void {
    const refused = this.#check(request);
    if (refused !== undefined) waiter.reply(refused);
    else this.#route(this.#plausible(request), forward ? 0 : this.#forwardHopsMax, waiter);
  }

  /**
   * What a client says that it has seen of other groups counts up to a revision for each microsecond since 1970. No group grows as
   * fast, so that a client that lies can take the revisions of all groups there, and what others see afterwards still counts.
   */
  #plausible(request: GroupRequest): GroupRequest {
    if (request.type === 'read' || request.type === 'open-session') return request;
    const latest = Math.max(2 ** 50, this.#host.clock.wallMs() * 1000);
    if (request.type === 'execute' && request.after > latest) return { ...request, after: latest };
    if (request.type === 'revision' && request.atLeast > latest) return { ...request, atLeast: latest };
    if (request.type === 'local-read' && request.after !== undefined && request.after.revision > latest)
      return { ...request, after: { ...request.after, revision: latest } };
    return request;
  }

  /** A command of the node itself, to the metadata group. */
  submitInternal(request: GroupRequest, waiter: Waiter): void {
    this.#route(request, 0, waiter);
  }

  onForward(from: NodeId, message: Extract<PeerMessage, { type: 'forward' }>): void {
    if (message.incarnation !== this.#host.incarnation) {
      mark('forwarded-to-earlier-incarnation');
      // Meant for an earlier incarnation of this node, which may have executed a first copy.
      const reply = noAnswer(isRead(message.request), `${nodeName(this.#host.self)} was restarted meanwhile`);
      this.#host.send(from, { type: 'forwarded', id: message.id, reply });
      return;
    }
    // A read may be served twice, and there are many: a bounded one asks for a revision each time.
    if (!isRead(message.request)) {
      const name = `${from}/${message.id}`;
      if (this.#taken.has(name) || this.#takenBefore.has(name)) {
        mark('forwarded-twice');
        return;
      }
      this.#taken.add(name);
    }
    const reply = (answer: GroupReply): void => {
      this.#host.send(from, { type: 'forwarded', id: message.id, reply: answer });
    };
    const refused = this.#host.isLayoutChange(message.request) ? undefined : this.#check(message.request);
    if (refused !== undefined) reply(refused);
    else this.#route(message.request, message.hops, { reply });
  }

  onForwarded(from: NodeId, message: Extract<PeerMessage, { type: 'forwarded' }>): void {
    const forwarded = this.#forwarded.get(message.id);
    if (forwarded === undefined || forwarded.to !== from) return;
    this.#forwarded.delete(message.id);
    forwarded.waiter.reply(message.reply);
  }

  /** Gives up requests whose answer does not come. */
  onHeartbeatRound(): void {
    this.#rounds += 1;
    if (this.#rounds % this.#host.settings.timings.forwardMemoryRounds === 0) {
      this.#takenBefore = this.#taken;
      this.#taken = new Set();
    }
    for (const [id, forwarded] of this.#forwarded) {
      forwarded.roundsLeft -= 1;
      const restarted = this.#host.incarnationOf(forwarded.to) !== forwarded.incarnation;
      if (forwarded.roundsLeft > 0 && this.#host.isAlive(forwarded.to) && !restarted) continue;
      mark('forward-given-up');
      this.#forwarded.delete(id);
      const message = `${nodeName(forwarded.to)} did not answer a request that was passed on to it`;
      forwarded.waiter.reply(noAnswer(forwarded.isRead, message));
    }
  }

  /** Nobody waits in vain for what others were asked. */
  close(): void {
    for (const { waiter, isRead: reads } of this.#forwarded.values()) {
      waiter.reply(noAnswer(reads, `${nodeName(this.#host.self)} has left its groups`));
    }
    this.#forwarded.clear();
  }

  #check(request: GroupRequest): GroupReply | undefined {
    const layout = this.#host.layout();
    if (layout === undefined) return refusal('unavailable', 'the cluster is still being formed');
    if (request.group === METADATA_GROUP) return refusal('bad-request', 'group 0 holds the layout, not keys');
    if (request.group >= layout.groups.length) return wrongGroup(layout, `there is no group ${request.group}`);
    if (request.type === 'revision') return undefined;
    if (request.type === 'open-session') return this.#unsupported(request.group, layout, request.type);
    if (request.type === 'execute') return this.#checkCommands(request, layout);
    const { query, group } = request;
    const problem =
      query.type === 'gets' ? this.#checkGets(query, group, layout) : this.#checkOperation(query, group, layout);
    return request.type === 'local-read' ? (problem ?? this.#notOffered(request, layout)) : problem;
  }

  /** What is wrong with one of them is told of all: the others can be asked for without it. */
  #checkCommands({ session, group, commands }: ExecuteRequest, layout: Layout): GroupReply | undefined {
    if (session === 0) return refusal('bad-request', 'session 0 is reserved');
    const offered = this.#host.protocols.get(layout.groups[group]?.protocol ?? '')?.traits.operations;
    for (const command = new CommandCursor(commands); command.next();) {
      const gated = gate(command.type, clusterVersionOf(layout));
      if (gated !== undefined) return gated;
      const isOwn = groupOfKey(layout, command.bytes, command.keyStart, command.keyEnd) === group;
      if (isOwn && command.fits(this.#host.settings.limits) && offered?.has(command.type) === true) continue;
      const problem = this.#checkOperation(command.decode(), group, layout);
      if (problem !== undefined) return problem;
    }
    return commands.length === 1
      ? undefined
      : this.#checkBlock('command', commands.length, commands.weight, group, layout);
  }

  #checkGets(gets: GetBlock, group: GroupId, layout: Layout): GroupReply | undefined {
    for (const get = new GetCursor(gets); get.next();) {
      const { keyStart, keyEnd } = get;
      const fits = sizeProblem(keyEnd - keyStart, 0, this.#host.settings.limits) === undefined;
      if (!fits || groupOfKey(layout, gets.bytes, keyStart, keyEnd) !== group)
        return this.#checkOperation(get.decode(), group, layout);
    }
    return this.#checkBlock('get', gets.length, gets.bytes.length, group, layout);
  }

  #checkBlock(what: string, count: number, bytes: number, group: GroupId, layout: Layout): GroupReply | undefined {
    if (bytes > COMMAND_BYTES_PER_REQUEST_MAX) {
      const message = `the ${count} ${what}s have ${bytes} bytes, the limit of several is ${COMMAND_BYTES_PER_REQUEST_MAX}`;
      return refusal('too-large', message);
    }
    // There each is served by itself, and may take its time.
    const protocol = layout.groups[group]?.protocol ?? '';
    if (this.#host.protocols.get(protocol)?.traits.order === 'log') return undefined;
    return refusal('unsupported', `group ${group} runs ${protocol}, which takes one ${what} in a request`);
  }

  #checkOperation(operation: Command | Query, group: GroupId, layout: Layout): GroupReply | undefined {
    // A restore begins with a scan, and only the groups that can scan keep a marker.
    if (changesRestoreMarker(operation))
      return this.#unsupported(group, layout, 'scan') ?? gateRestoreMarker(clusterVersionOf(layout));
    const problem = operationProblem(operation, this.#host.settings.limits);
    if (problem !== undefined) return refusal(problem.code, problem.message);
    const key = routingKey(operation);
    if (key !== undefined && groupOfKey(layout, key) !== group) {
      return wrongGroup(layout, `the key is not in group ${group}`);
    }
    return this.#unsupported(group, layout, operation.type) ?? gate(operation.type, clusterVersionOf(layout));
  }

  /** Why the protocol of the group cannot do that at all. */
  #unsupported(group: GroupId, layout: Layout, what: OperationType | 'open-session'): GroupReply | undefined {
    const name = layout.groups[group]?.protocol ?? '';
    const protocol = this.#host.protocols.get(name);
    const traits = protocol?.traits;
    if (what === 'open-session' ? traits?.sessions === true : traits?.operations.has(what) === true) return undefined;
    const lacks = what === 'open-session' ? 'sessions' : what;
    const why = protocol === undefined ? 'which this node does not know' : `which has no ${lacks}`;
    return refusal('unsupported', `group ${group} runs ${name}, ${why}`);
  }

  /** Who serves linearizable reads keeps every other promise too, and everybody the weakest. */
  #notOffered({ group, floor, ageMsMax, after }: LocalRead, layout: Layout): GroupReply | undefined {
    const name = layout.groups[group]?.protocol ?? '';
    const levels = this.#host.protocols.get(name)?.traits.levels ?? [];
    const isWeakest = floor === undefined && ageMsMax === undefined && after === undefined;
    if (isWeakest || levels.includes('linearizable')) return undefined;
    const instead = `ask for eventual, or for none: such a read is ${levels.join(', ')} within the group`;
    return refusal(
      'unsupported',
      `group ${group} runs ${name}, which does not offer this consistency level; ${instead}`,
    );
  }

  get #forwardHopsMax(): number {
    return this.#host.settings.limits.forwardHopsMax;
  }

  #route(request: GroupRequest, hops: number, waiter: Waiter): void {
    const replica = this.#host.replica(request.group);
    if (request.type === 'local-read' && replica?.applied !== undefined) {
      // Whatever the leader has, this is enough.
      if (request.after === undefined && request.ageMsMax === undefined)
        replica.submit(request, this.#tellingAge(request.group, waiter));
      else this.#readHere(request, replica.applied.revision, waiter);
      return;
    }
    // Who is about to lead takes requests, too: they wait there for a moment instead of going round.
    if (replica !== undefined && (replica.serves || replica.leader === this.#host.self)) {
      replica.submit(request, waiter);
      return;
    }
    const reason = replica === undefined ? 'not-member' : 'not-leader';
    const hint = replica === undefined ? this.#likelyLeader(request.group) : replica.leader;
    const target = hops < this.#forwardHopsMax ? this.#forwardTarget(request.group, hint) : 0;
    if (target === 0) {
      this.#host.onRedirect?.(reason);
      waiter.reply(notLeader(request.group, hint));
      return;
    }
    this.#host.onForward?.(reason, target);
    this.#lastForward += 1;
    const id = this.#lastForward;
    const incarnation = this.#host.incarnationOf(target);
    const roundsLeft = this.#host.settings.timings.forwardRoundsMax;
    this.#forwarded.set(id, { waiter, to: target, incarnation, isRead: isRead(request), roundsLeft });
    this.#host.send(target, { type: 'forward', id, incarnation, hops: hops + 1, request });
  }

  /** From what this node has applied, if that is fresh enough; else the leader says first what it must have applied. */
  #readHere(request: LocalRead, applied: Version, waiter: Waiter): void {
    const { group, ageMsMax, after } = request;
    const read = (revision: Version): void => {
      const floor = Math.max(request.floor ?? 0, revision);
      const replica = this.#host.replica(group);
      if (replica === undefined) waiter.reply(noAnswer(true, `group ${group} is no longer served by this node`));
      else
        replica.submit({ ...request, floor, ageMsMax: undefined, after: undefined }, this.#tellingAge(group, waiter));
    };
    const known = this.#revisions.get(group);
    if (after !== undefined && after.revision <= applied) read(after.revision);
    else if (after !== undefined) this.#askRevision(group, after.inOneOrder ? after.revision : 0, waiter, read);
    else if (known !== undefined && ageMsMax !== undefined && this.#msSince(known.asked) * CLOCK_DRIFT < ageMsMax)
      read(known.revision);
    else this.#askWithOthers(group, ageMsMax ?? 0, waiter, read);
  }

  /** A question that is under way will do if it was asked late enough: its answer tells what there was then, at least. */
  #askWithOthers(group: GroupId, ageMsMax: number, waiter: Waiter, read: (revision: Version) => void): void {
    const known = this.#questions.get(group);
    if (known?.isAbandoned() === false && this.#msSince(known.asked) * CLOCK_DRIFT < ageMsMax) {
      known.reads.push({ waiter, read });
      return;
    }
    const reads = [{ waiter, read }];
    const isAbandoned = (): boolean => reads.every(({ waiter: each }) => each.isAbandoned?.() === true);
    const question: Question = { asked: this.#now, reads, isAbandoned };
    this.#questions.set(group, question);
    const end = (): void => {
      if (this.#questions.get(group) === question) this.#questions.delete(group);
    };
    const reply = (answer: GroupReply): void => {
      end();
      for (const { waiter: each } of reads) each.reply(answer);
    };
    this.#askRevision(group, 0, { reply, isAbandoned }, (revision) => {
      end();
      for (const each of reads) each.read(revision);
    });
  }

  /** Its answer says how old it may be, where this node knows what the latest revision was lately. */
  #tellingAge(group: GroupId, waiter: Waiter): Waiter {
    const known = this.#revisions.get(group);
    if (known === undefined) return waiter;
    const ageMs = Math.ceil(this.#msSince(known.asked) * CLOCK_DRIFT);
    const reply = (answer: GroupReply): void => {
      const isKnown = isReadReply(answer) && answer.served.revision >= known.revision;
      waiter.reply(isKnown ? { ...answer, served: { ...answer.served, ageMs } } : answer);
    };
    return { reply, isAbandoned: () => waiter.isAbandoned?.() === true };
  }

  /** Asks the leader, which has a majority confirm that it leads; `waiter` is told when there is no answer. */
  #askRevision(group: GroupId, atLeast: Version, waiter: Waiter, done: (revision: Version) => void): void {
    const asked = this.#now;
    const reply = (answer: GroupReply): void => {
      if (answer.type !== 'revision') {
        waiter.reply(answer);
        return;
      }
      const { revision } = answer.served;
      const latest = this.#revisions.get(group)?.asked;
      if (asked.monotonicMs >= (latest?.monotonicMs ?? 0)) this.#revisions.set(group, { revision, asked });
      done(revision);
    };
    // A question of its own, however far the read has come.
    const isAbandoned = (): boolean => waiter.isAbandoned?.() === true;
    this.#route({ type: 'revision', group, atLeast }, 0, { reply, isAbandoned });
  }

  get #now(): Moment {
    const { clock } = this.#host;
    return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
  }

  /** While a machine sleeps its monotonic clock may stand still; one on the wall that jumps can only make it more. */
  #msSince(moment: Moment): number {
    const { monotonicMs, wallMs } = this.#now;
    return Math.max(monotonicMs - moment.monotonicMs, wallMs - moment.wallMs);
  }

  /** The leader if it can be reached, else a member that can and may reach it; 0 for none. */
  #forwardTarget(group: GroupId, leader: NodeId): NodeId {
    if (leader !== 0 && this.#canPassOn(leader)) return leader;
    return this.#members(group).find((member) => member !== leader && this.#canPassOn(member)) ?? 0;
  }

  #likelyLeader(group: GroupId): NodeId {
    return this.#members(group).find((member) => this.#canPassOn(member)) ?? 0;
  }

  #canPassOn(member: NodeId): boolean {
    return member !== this.#host.self && this.#host.isAlive(member) && this.#host.incarnationOf(member) > 0;
  }

  #members(group: GroupId): readonly NodeId[] {
    return this.#host.layout()?.groups[group]?.members ?? [];
  }
}
