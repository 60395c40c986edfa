/**
 * A node of the Maelstrom protocol. It dispatches messages to handlers by type, sends requests to other nodes and to
 * services, and sends replies.
 *
 * After one invalid line, Maelstrom's harness silently stops reading a node's output. So this class writes only
 * well-formed messages, and only to a recipient that exists: a node of the cluster, a service, or a client that waits
 * for this reply. A client that has waited too long may no longer exist, and gets no reply.
 *
 * State: this node's identity, its own requests that await a reply, and the clients' requests that it has yet to
 * answer. Invariant: each request is answered at most once.
 */
import type { CancelTimer, Clock, Random } from '@kvorum/common';
import type { Body, Message } from './message.ts';
import { flawOf, isObject, isTexts, listOf, objectOf, parseMessage, textOf } from './message.ts';
import { RpcError } from './rpc-error.ts';

export interface NodePorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Writes one line of output. `line` has no line break. */
  readonly write: (line: string) => void;
  /** Writes a diagnostic message. */
  readonly log: (text: string) => void;
}

/**
 * Returns the reply's body without `in_reply_to`, or undefined for no reply. A thrown RpcError becomes an error reply.
 */
export type Handler = (body: Body, src: string) => Body | undefined | Promise<Body | undefined>;

/** The names of the harness's services. */
export const SERVICES: readonly string[] = ['lin-kv', 'seq-kv', 'lww-kv', 'lin-tso'];
/** The harness abandons a client after 5 s, and the request may have spent part of that time in the network. */
const REPLY_MS_MAX = 3500;
const RPC_TIMEOUT_MS = 1000;
/**
 * The other nodes are certainly running this long after `init`. A client's request proves that earlier, because clients
 * start after all nodes.
 */
const START_MS_MAX = 1000;
/** The most messages that are buffered before `init` arrives. */
const EARLY_MESSAGES_MAX = 10_000;

interface PendingRpc {
  readonly dest: string;
  readonly settle: (reply: Body | RpcError) => void;
  readonly cancelTimer: CancelTimer;
}

export class MaelstromNode {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * The longest time after which a request is still answered, in milliseconds. Later its client may no longer exist,
   * and a message to such a client makes the harness stop reading this node. Set it to Infinity if clients survive a
   * timeout, as in the workloads lin-kv, unique-ids and those of transactions.
   */
  replyMsMax = REPLY_MS_MAX;
  readonly #ports: NodePorts;
  readonly #handlers = new Map<string, Handler>();
  readonly #peerHandlers = new Map<string, Handler>();
  readonly #onInit: (() => void)[] = [];
  #id = '';
  #nodeIds: readonly string[] = [];
  #neighbours: readonly string[] = [];
  /** The messages that arrived before `init`, with their arrival times. */
  #early: { readonly message: Message; readonly cameMs: number }[] = [];
  /** The callbacks that wait until the other nodes are running. Undefined once they are. */
  #held: (() => void)[] | undefined = [];
  #lastMessageId = 0;
  readonly #rpcs = new Map<number, PendingRpc>();
  /** The number of requests whose handlers are still running. */
  #unanswered = 0;
  #onIdle: () => void = () => undefined;

  constructor(ports: NodePorts) {
    this.#ports = ports;
    this.clock = ports.clock;
    this.random = ports.random;
    this.handle('topology', (body) => {
      const topology = objectOf(body, 'topology');
      const wrong = Object.entries(topology).find(([, neighbours]) => !isTexts(neighbours));
      if (wrong !== undefined)
        throw new RpcError('malformed-request', `"topology" needs a list of names for ${wrong[0]}`);
      const neighbours = (topology[this.#id] ?? []) as readonly string[];
      this.#neighbours = neighbours.filter((id) => this.#nodeIds.includes(id));
      return { type: 'topology_ok' };
    });
  }

  /** This node's id. Empty before `init`. */
  get id(): string {
    return this.#id;
  }

  /** All nodes, this one included, in the same order everywhere. */
  get nodeIds(): readonly string[] {
    return this.#nodeIds;
  }

  get peers(): readonly string[] {
    return this.#nodeIds.filter((id) => id !== this.#id);
  }

  /**
   * The neighbours that the message `topology` has suggested. Empty without that message. A node may still send to any
   * other node.
   */
  get neighbours(): readonly string[] {
    return this.#neighbours;
  }

  log(text: string): void {
    this.#ports.log(text);
  }

  /** Registers the handler for a type of message. It replaces an earlier handler of that type. */
  handle(type: string, handler: Handler): this {
    this.#handlers.set(type, handler);
    return this;
  }

  /** Like `handle`, for messages that only nodes and services may send. To clients, the type is unknown. */
  handlePeers(type: string, handler: Handler): this {
    this.#peerHandlers.set(type, handler);
    return this;
  }

  /** Calls back once this node has its id, before any other message is handled. */
  onInit(callback: () => void): this {
    this.#onInit.push(callback);
    return this;
  }

  /** Calls back once the other nodes are running too. Messages to them are held back until then. */
  onReady(callback: () => void): this {
    if (this.#held === undefined) this.#callBack(callback);
    else this.#held.push(callback);
    return this;
  }

  /** Calls back every `ms` milliseconds, with 10 % of jitter so that nodes do not act in step. */
  every(ms: number, callback: () => void): CancelTimer {
    let cancelTimer: CancelTimer;
    const wait = (): void => {
      const jitter = 0.9 + (0.2 * this.random.nextUint32()) / 2 ** 32;
      cancelTimer = this.clock.setTimer(ms * jitter, () => {
        wait();
        callback();
      });
    };
    wait();
    return () => cancelTimer();
  }

  /** Sends a message to a node or a service, and expects no reply. */
  send(dest: string, body: Body): void {
    if (!this.#isThere(dest)) {
      this.log(`not sent, as there is no node or service "${dest}": ${body.type}`);
      return;
    }
    if (dest === this.#id) this.#write(dest, body);
    else this.onReady(() => void this.#write(dest, body));
  }

  #isThere(dest: string): boolean {
    return this.#nodeIds.includes(dest) || SERVICES.includes(dest);
  }

  #release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const callback of held) this.#callBack(callback);
  }

  /**
   * Sends a request to a node or a service. Rejects with the reply's RpcError, or with `timeout`, which leaves the
   * outcome unknown.
   */
  rpc(dest: string, body: Body, timeoutMs: number = RPC_TIMEOUT_MS): Promise<Body> {
    this.#lastMessageId += 1;
    const id = this.#lastMessageId;
    if (!this.#isThere(dest))
      return Promise.reject(new RpcError('node-not-found', `there is no node or service "${dest}"`));
    return new Promise((resolve, reject) => {
      const settle = (reply: Body | RpcError): void => {
        this.#rpcs.delete(id);
        if (reply instanceof RpcError) reject(reply);
        else resolve(reply);
      };
      const cancelTimer = this.clock.setTimer(timeoutMs, () =>
        settle(new RpcError('timeout', `${dest} did not answer ${body.type} within ${timeoutMs} ms`)),
      );
      this.#rpcs.set(id, { dest, settle, cancelTimer });
      this.send(dest, { ...body, msg_id: id });
    });
  }

  /**
   * Handles a line of input, which may have waited `waitedMs` to be read. A malformed message is logged, and is
   * answered with an error if possible.
   */
  receive(line: string, waitedMs = 0): void {
    let message;
    try {
      message = parseMessage(line);
    } catch (error) {
      this.log(`a line is ignored: ${(error as Error).message}: ${line.slice(0, 200)}`);
      return;
    }
    this.take(message, waitedMs);
  }

  /** Handles a parsed message. The node takes ownership of it, so the caller must not change it afterwards. */
  take(message: Message, waitedMs = 0): void {
    const cameMs = this.clock.monotonicMs() - waitedMs;
    if (message.body.type === 'init') this.#init(message);
    else if (this.#id !== '') this.#handle(message, cameMs);
    // Other nodes may have received their `init` earlier, and already be sending.
    else if (this.#early.length < EARLY_MESSAGES_MAX) {
      if (this.#early.push({ message, cameMs }) === 1)
        this.log(`${message.src} spoke before init, which is waited for`);
    } else this.log(`dropped a message from ${message.src}: too many messages arrived before init`);
  }

  /** Calls back once all requests are answered. Call it when the input has ended. */
  whenIdle(callback: () => void): void {
    if (this.#early.length > 0) this.log(`init never came: ${this.#early.length} messages are left without an answer`);
    this.#onIdle = callback;
    if (this.#unanswered === 0) callback();
  }

  #init(message: Message): void {
    const { src, body } = message;
    let problem: RpcError | undefined;
    try {
      const [id, nodeIds] = [textOf(body, 'node_id'), listOf(body, 'node_ids')];
      if (this.#id !== '') problem = new RpcError('malformed-request', `this is ${this.#id} already`);
      else if (id === '' || !nodeIds.includes(id) || !nodeIds.every((each) => typeof each === 'string'))
        problem = new RpcError('malformed-request', 'init needs "node_ids", a list of names with "node_id" among them');
      else {
        this.#id = id;
        this.#nodeIds = nodeIds;
      }
    } catch (error) {
      problem = error as RpcError;
    }
    if (problem !== undefined) {
      this.log(problem.message);
      // A node cannot send anything before it has an id.
      if (this.#id !== '') this.#reply(src, body, errorBody(problem));
      return;
    }
    this.clock.setTimer(START_MS_MAX, () => this.#release());
    for (const callback of this.#onInit) this.#callBack(callback);
    if (body.msg_id === undefined) this.log(`${src} wants no reply to "init"`);
    this.#reply(src, body, { type: 'init_ok' });
    for (const { message: early, cameMs } of this.#early.splice(0)) {
      if (this.clock.monotonicMs() - cameMs <= this.replyMsMax) this.#handle(early, cameMs);
      else this.log(`ignored, as init came too late for it: a message of ${early.src}`);
    }
  }

  /** Runs the callback, and only logs an exception, because the node must still answer `init` and other requests. */
  #callBack(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.log(`a part of the node is missing: ${(error as Error).stack ?? String(error)}`);
    }
  }

  #handle({ src, dest, body }: Message, cameMs: number): void {
    if (dest !== this.#id) {
      this.log(`ignored, as this is ${this.#id}: a message of ${src} for ${dest}`);
      return;
    }
    const isClient = !this.#nodeIds.includes(src) && !SERVICES.includes(src);
    if (isClient) this.#release();
    const flaw = isClient ? flawOf(body) : undefined;
    if (flaw !== undefined) {
      this.log(`refused, as ${flaw}: a message of ${src}`);
      this.#reply(src, body, errorBody(new RpcError('malformed-request', flaw)));
      return;
    }
    if (isClient && body.msg_id === undefined) this.log(`${src} wants no reply to ${JSON.stringify(body.type)}`);
    if (body.in_reply_to !== undefined) {
      this.#onReply(body.in_reply_to, src, body);
      return;
    }
    const handler = (isClient ? undefined : this.#peerHandlers.get(body.type)) ?? this.#handlers.get(body.type);
    if (handler !== undefined) void this.#answer(handler, src, body, cameMs);
    else if (body.msg_id === undefined) this.log(`${src} sent ${JSON.stringify(body.type)}, which nobody handles`);
    else this.#reply(src, body, errorBody(unknownType(body.type)));
  }

  #onReply(id: number, src: string, body: Body): void {
    const pending = this.#rpcs.get(id);
    if (pending !== undefined && pending.dest !== src) {
      this.log(`ignored, as ${pending.dest} was asked: a reply of ${src}`);
      return;
    }
    // A reply that arrives after its request has timed out is ignored without a log line.
    if (pending === undefined && (id < 1 || id > this.#lastMessageId))
      this.log(`a reply to ${id}, which was never asked`);
    if (pending === undefined) return;
    pending.cancelTimer();
    const { code, text } = body;
    if (body.type !== 'error') pending.settle(body);
    else pending.settle(new RpcError(typeof code === 'number' ? code : 'crash', typeof text === 'string' ? text : ''));
  }

  async #answer(handler: Handler, src: string, body: Body, cameMs: number): Promise<void> {
    this.#unanswered += 1;
    let reply: Body | undefined;
    try {
      const result = handler(body, src);
      // Await only a promise, so that a synchronous handler's reply is sent at once.
      reply = result instanceof Promise ? await result : result;
    } catch (error) {
      if (!(error instanceof RpcError)) this.log(`${body.type} failed: ${(error as Error).stack ?? String(error)}`);
      // The sender expects no reply, so only the log can show the error.
      else if (body.msg_id === undefined) this.log(`ignored: ${JSON.stringify(body.type)} of ${src}: ${error.message}`);
      reply = errorBody(error instanceof RpcError ? error : new RpcError('crash', String(error)));
    }
    this.#unanswered -= 1;
    const tookMs = this.clock.monotonicMs() - cameMs;
    if (reply !== undefined && tookMs <= this.replyMsMax) this.#reply(src, body, reply);
    else if (reply !== undefined)
      this.log(`${src} is not answered any more after ${Math.round(tookMs)} ms: ${reply.type}`);
    if (this.#unanswered === 0) this.#onIdle();
  }

  #reply(dest: string, { msg_id: id }: Body, body: Body): void {
    if (id === undefined || this.#write(dest, { ...body, in_reply_to: id })) return;
    this.#write(dest, { ...errorBody(new RpcError('crash', 'the reply is no JSON')), in_reply_to: id });
  }

  /** Returns whether the message was written. */
  #write(dest: string, body: Body): boolean {
    // A handler in plain JavaScript may return any value.
    if (!isObject(body)) {
      this.log(`not sent, as it is no object: ${JSON.stringify(body)} to ${dest}`);
      return false;
    }
    let line;
    try {
      line = JSON.stringify({ src: this.#id, dest, body });
    } catch (error) {
      this.log(`not sent, as it is no JSON: ${body.type} to ${dest}: ${(error as Error).message}`);
      return false;
    }
    this.#ports.write(line);
    return true;
  }
}

function unknownType(type: unknown): RpcError {
  return typeof type === 'string'
    ? new RpcError('not-supported', `this node does not know "${type}"`)
    : new RpcError('malformed-request', 'the body needs text as "type"');
}

function errorBody({ code, message }: RpcError): Body {
  return { type: 'error', code, text: message };
}
