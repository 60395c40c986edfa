/**
 * Sends reads and handles their replies. A linearizable read goes to the group's leader; a read with a freshness
 * requirement goes to any member, and may be hedged.
 *
 * Stateless: a read's progress is in its task. Invariants: a reply older than the task's `minRevision` is never
 * returned; a result's revision is recorded before its caller runs.
 */
import type { GetBlock, GroupRequest, Layout, NodeId, Query, RequestBody } from '@kvorum/common';
import { Arena, encodeGets, isReadReply, KvorumError } from '@kvorum/common';
import { withinShare } from '@kvorum/common/internal';
import type { Channels } from '../routing/channels.ts';
import type { GroupChannel } from '../state/group-channel.ts';
import type { Hedges } from './hedges.ts';
import type { Answer } from '../links/node-link.ts';
import type { PathContext } from './path-context.ts';
import { PER_OPERATION_CODES } from './path-context.ts';
import type { PageBacklog } from '../routing/page-backlog.ts';
import { isPage } from '../routing/page-backlog.ts';
import type { Refused, Retries, RetriesHost } from './retries.ts';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Routes } from '../routing/routes.ts';
import type { Call, Task } from '../state/task.ts';
import { beginAttempt, isUnderWay, openOf, splitsOfTask } from '../state/task.ts';
import type { Tasks } from './tasks.ts';
import { OLDER_STATE } from '../routing/token-check.ts';

/** The memory of encoded gets, which become garbage roughly in order as their replies arrive. */
const arena = new Arena({ inOrder: true });

export class ReadPath {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #channels: Channels;
  readonly #tasks: Tasks;
  readonly #retries: Retries;
  readonly #host: RetriesHost;
  readonly #hedges: Hedges;
  readonly #pages: PageBacklog;

  constructor({ ports, routes, channels, tasks, retries, host }: PathContext, hedges: Hedges, pages: PageBacklog) {
    this.#pages = pages;
    this.#ports = ports;
    this.#routes = routes;
    this.#channels = channels;
    this.#tasks = tasks;
    this.#retries = retries;
    this.#host = host;
    this.#hedges = hedges;
  }

  attempt(task: Task, channel: GroupChannel): void {
    task.calls = openOf(task.calls);
    const asked = queryOf(task.calls);
    const query = 'run' in asked ? withinShare(asked, this.#routes.layout as Layout) : asked;
    const { freshness } = task;
    const { group } = channel;
    const splits = splitsOfTask(task);
    if (freshness === undefined) {
      task.minRevision = channel.seen;
      this.#send(task, channel, { type: 'read', group, splits, query });
      return;
    }
    const { level, ageMsMax } = freshness;
    const floor = level === 'bounded' || level === 'eventual' ? undefined : channel.seen;
    task.minRevision = floor ?? 0;
    const inOneOrder = level === 'sequential';
    const after =
      inOneOrder || level === 'causal' ? { revision: this.#channels.highestRevision, inOneOrder } : undefined;
    if (after !== undefined && !this.#host.requireVerifiedToken(task)) return;
    this.#send(task, channel, { type: 'local-read', group, splits, floor, ageMsMax, after, query });
  }

  #send(task: Task, channel: GroupChannel, request: GroupRequest): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const isLocal = request.type === 'local-read';
    const target = isLocal ? this.#routes.readerOf(channel, nowMs) : this.#routes.target(channel);
    if (target instanceof KvorumError) return this.#retries.onUnreachable(task, channel, target);
    beginAttempt(task, target.link, nowMs);
    const body: RequestBody = { type: 'group', forward: target.forward, request };
    const { calls } = task;
    const onAnswer = (node: NodeId, answer: Answer): void => this.#onAnswer(task, calls, channel, node, answer);
    task.attempt = target.link.request(body, (answer) => {
      task.attempt = undefined;
      task.attemptEndsMs = Infinity;
      if (isLocal && answer.type === 'reply') this.#recordLatency(target.node, nowMs, answer.body.type !== 'refused');
      onAnswer(target.node, answer);
    });
    task.hedge?.pending?.cancel();
    task.hedge = undefined;
    if (!isLocal) return;
    task.hedge = this.#hedges.begin(channel, request, target.node, (node, answer) => {
      // The overtaken member takes at least this long. Without a sample, it would be measured again and again.
      if (isUnderWay(task) && task.attempt !== undefined) this.#recordLatency(target.node, nowMs, true);
      onAnswer(node, answer);
    });
  }

  #recordLatency(node: NodeId, sentMs: number, wasServed: boolean): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (wasServed) this.#routes.latencies.note(node, nowMs - sentMs, nowMs);
    else this.#routes.latencies.noteRefusal(node, nowMs);
  }

  #extendBehindOwnPages(task: Task, node: NodeId, refused: Refused): void {
    if (task.calls[0]?.hasOwnTimeout === true) return;
    const stallMsMax = task.calls[0]?.stallMsMax ?? 0;
    if (stallMsMax > 0) task.deadlineMs = this.#pages.extend(task.deadlineMs, stallMsMax, node, refused);
  }

  /** `calls` are those of the request, in its order; some may have been cancelled since. */
  #onAnswer(task: Task, calls: readonly Call[], channel: GroupChannel, node: NodeId, answer: Answer): void {
    if (!isUnderWay(task)) return;
    if (answer.type === 'lost') {
      this.#retries.onLost(task, channel, node, answer);
      return;
    }
    const { body } = answer;
    const isBatch = calls.length > 1;
    if (body.type === 'refused') {
      this.#extendBehindOwnPages(task, node, body);
      if (isBatch && PER_OPERATION_CODES.has(body.code)) this.#tasks.split(task);
      else this.#retries.onRefused(task, channel, node, body);
      return;
    }
    if (!isReadReply(body) || (body.type === 'values') !== isBatch) {
      this.#tasks.failOnUnexpectedReply(task, node, body);
      return;
    }
    // A node names the prefixes of a token without asking the group.
    const isOfGroup = body.type !== 'usage' || body.allowed.length === 0;
    if (isOfGroup && body.served.revision < task.minRevision) {
      // A lagging member refuses such a read, so the group itself lacks a revision that the session has seen.
      const message = `this session has seen revision ${task.minRevision} of group ${channel.group}, but the group is at revision ${body.served.revision}`;
      this.#tasks.fail(task, 'foreign-session', `${message}: ${OLDER_STATE}`);
      return;
    }
    // A follower may have forwarded the request.
    if (task.freshness === undefined) channel.leader = body.served.node;
    if (body.type !== 'value' && isPage(body.type)) this.#pages.onPage(node);
    const { fellBack } = task;
    if (body.type !== 'values') {
      this.#channels.observe(channel, body.following?.at(-1) ?? body);
      this.#tasks.finish(task, fellBack === undefined ? body : { ...body, fellBack });
      return;
    }
    const { found, served } = body;
    for (let index = 0; index < Math.min(calls.length, found.length); index += 1) {
      const reply = { type: 'value', found: found[index], served, fellBack } as const;
      this.#channels.observe(channel, reply);
      this.#tasks.end(calls[index] as Call, reply);
    }
    // The reply reached its size limit. The remaining gets go in batches of the size that has fitted.
    if (isUnderWay(task)) this.#tasks.split(task, Math.max(1, found.length));
  }
}

/** Returns the query for a batch of reads. A batch of several calls has only gets. */
function queryOf(calls: readonly Call[]): Query | GetBlock {
  if (calls.length === 1) return (calls[0] as Call).operation as Query;
  const keys = calls.map(({ operation }) => operation.key);
  return encodeGets(keys, arena);
}
