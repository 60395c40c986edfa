/**
 * What a connection's commands mean: who sends them, in which protocol, and whether they are inside a MULTI.
 *
 * State: the caller's client, the protocol, the database that the client asked for, the MULTI and the subscriptions.
 * Invariant: only a task changes the caller or the protocol, and the connection
 * accepts no command while a task is due, so every step is made with the state that the commands before it leave.
 */
import type { Client } from '@kvorum/client';
import { KvorumError } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { argumentsOf, hasArity } from '../commands/command.ts';
import { checkDatabase, isDatabase, parseDatabase } from '../commands/databases.ts';
import type { Step } from '../commands/request.ts';
import { commandOf, hasCommand, isRequest, requestOf } from '../commands/request.ts';
import { dataCommands, usesDatabase } from '../commands/table.ts';
import type { Replies } from '../execution/failures.ts';
import { failureReplies, failureReply, isExpected, isRetryable, isUnknown } from '../execution/failures.ts';
import type { Executor } from '../execution/scheduling/executor.ts';
import type { Store } from '../execution/transaction/store.ts';
import { RETRY_MS_MAX } from '../limits.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import { arityError, fail, ReplyError } from '../resp/reply.ts';
import type { Received, Words } from '../resp/request-parser.ts';
import type { Login, RedisCaller, Shared } from '../shared.ts';
import { Blocking } from './blocking.ts';
import { commandAnswererFor } from './command-queries.ts';
import { checkDeferrable } from './deferred-commands.ts';
import { Multi } from './multi.ts';
import { OutageWait } from './outage-wait.ts';
import type { SessionCommand } from './session-command.ts';
import { unsupported } from './session-command.ts';
import type { Peer, SessionContext } from './session-context.ts';
import { SessionScripts } from './session-scripts.ts';
import type { Outlet } from './subscriptions.ts';
import { Subscriptions } from './subscriptions.ts';
import { allCommands, sessionCommands, sessionUsesDatabase } from './table.ts';

/** Runs once the earlier steps are answered, and resolves with its encoded reply. */
export type Task = () => Promise<string>;

const BEFORE_LOGIN = /^(?:auth|hello|quit|reset)$/;
const WHILE_SUBSCRIBED = /^(?:[ps]?(?:un)?subscribe|ping|quit|reset)$/;
const SUBSCRIPTION_CHANGE = /^[ps]?(?:un)?subscribe$/i;
const ABANDONED = new KvorumError('busy', 'too many commands of closed connections are still running; retry later');
const [OK, QUEUED] = ['+OK\r\n', '+QUEUED\r\n'];

export class Session implements SessionContext {
  readonly id: number;
  readonly openedMs = performance.now();
  readonly shared: Shared;
  readonly peer: Peer;
  readonly multi: Multi;
  readonly outageWait: OutageWait;
  readonly subscriptions: Subscriptions;
  /** Where messages are pushed. The connection sets it before the first command. */
  outlet!: Outlet;
  protocol: Protocol = 2;
  /** The connection's resource usage; undefined before the first login. */
  account: ClientAccount | undefined;
  /**
   * Whether the connection must close: after QUIT, a blocking command that was interrupted, or a failure at a node that
   * is rejoining.
   */
  hasEnded = false;
  /** Whether the client is ioredis, and has sent neither the INFO that ends its handshake nor a command on keys. */
  awaitsReadyCheck = false;
  /** Whether the socket has closed. */
  isClosed = false;
  /**
   * Whether a failed command ends the connection, as if Redis were not there. It does while the node is starting or
   * shutting down.
   */
  closesOnFailure = false;
  readonly #closing = new AbortController();
  readonly #blocking: Blocking;
  readonly #scripts: SessionScripts;
  #name = '';
  #login: Login | undefined;
  #password: string | undefined;
  #abandonedBytes = 0;
  /** The argument of the latest SELECT, even if that was refused. */
  #database = '0';
  #databaseBeforeMulti = '0';

  /** Throws a `KvorumError` if the node cannot take another client. */
  constructor(id: number, shared: Shared, peer: Peer) {
    this.id = id;
    this.shared = shared;
    this.peer = peer;
    this.multi = new Multi(shared.large.limits.requestBytesMax);
    this.outageWait = new OutageWait(shared.waitMs, shared.services.orphans);
    this.subscriptions = new Subscriptions(shared.services, this);
    this.#blocking = new Blocking(shared.services.blocked, async (request) => (await this.execute([request])).join(''));
    this.#scripts = new SessionScripts(shared.services.scripts);
    this.reset();
  }

  /** The selected database; 0 after a refused SELECT, when no command accesses keys. */
  get database(): number {
    return numberOf(this.#database);
  }

  get heldBytes(): number {
    return this.multi.heldBytes + this.subscriptions.heldBytes + this.#blocking.heldBytes;
  }

  get name(): string {
    return this.#name;
  }

  set name(name: string) {
    this.#name = name;
    this.peer.onNamed?.(name);
  }

  get isAuthenticated(): boolean {
    return this.#login !== undefined;
  }

  /** Whether the token has been revoked or has expired since the login, or the cluster has begun to require one. */
  get isRefused(): boolean {
    try {
      return this.isAuthenticated && this.peer.authenticate(this.#password) === undefined;
    } catch (cause) {
      return !(cause instanceof KvorumError && cause.retryable);
    }
  }

  get seesAllKeys(): boolean {
    return this.peer.seesAllKeys(this.#password);
  }

  /** The id of the caller; empty without a login. */
  get callerId(): string {
    return this.#login?.callerId ?? '';
  }

  get store(): Store {
    return this.#loggedIn().executor.host.store;
  }

  get client(): Client {
    return this.store.client;
  }

  mayRead(scope: string): boolean {
    return this.peer.mayRead?.(this.#password, scope) ?? !this.peer.takesTokens;
  }

  logIn(password: string | undefined): void {
    const caller = this.#authenticate(password);
    if (caller === undefined && password !== undefined)
      fail('WRONGPASS invalid username-password pair or user is disabled.');
    if (this.subscriptions.size > 0 && caller?.id !== this.#login?.callerId)
      fail('ERR unsubscribe before logging in with another token');
    const { shared, peer } = this;
    const login =
      caller && shared.logIn(caller, commandAnswererFor({ shared, peer, seesAllKeys: peer.seesAllKeys(password) }));
    this.close();
    [this.#login, this.#password] = [login, password];
    this.account ??= caller?.account;
  }

  reset(): void {
    this.multi.clear();
    [this.protocol, this.name, this.#database] = [2, '', '0'];
    this.subscriptions.clear();
    this.logIn(undefined);
  }

  /** Counts the bytes of a closed socket's running commands against the caller, until `close`. */
  abandon(bytes: number): void {
    this.#abandonedBytes += bytes;
    if (this.#login !== undefined) this.#login.executor.abandonedBytes += bytes;
  }

  /** Ends a blocked command without a reply, and stops messages. No further command will arrive. */
  interrupt(): void {
    this.outageWait.interrupt();
    this.#blocking.interrupt();
    this.subscriptions.clear();
  }

  onSocketClosed(): void {
    this.isClosed = true;
    this.#closing.abort();
    this.outageWait.onClientLeft();
    this.interrupt();
  }

  close(): void {
    this.abandon(-this.#abandonedBytes);
    this.#login?.release();
    this.#login = undefined;
  }

  /** See `Executor.execute`. */
  async execute(steps: readonly Step[], extend?: () => void): Promise<Replies> {
    if (this.#login === undefined) return steps as string[];
    this.awaitsReadyCheck = false;
    const { executor } = this.#login;
    const job = { steps, startMs: performance.now(), parts: executor.host.store.parts, isWithdrawn: false };
    this.outageWait.begin(job);
    let replies = await this.#attempt(executor, steps, extend);
    if (replies.failure === 'retryable') {
      // Celery's kombu 5.2 stops polling when it garbage-collects a connection that was refused while this node was
      // down. Closing this connection makes the worker start over with a new transport, which has had no refusal.
      if (this.shared.waitMs > 0 && this.shared.services.cluster.isRejoining) {
        this.closesOnFailure = this.hasEnded = true;
        this.interrupt();
      }
      // A push must not wait this long for the pop of a blocked client.
      this.shared.services.blocked.attempts.get(steps[0] as object)?.passOver();
      const again = () => this.#attempt(executor, steps, extend);
      replies = await this.outageWait.retry(job.startMs, replies, again, ({ failure }) => failure === 'retryable');
    }
    replies = this.outageWait.end(job, replies);
    if (this.#scripts.isReviewDue(replies)) await this.#scripts.review(steps, replies, this.callerId);
    return replies;
  }

  #attempt(executor: Executor, steps: readonly Step[], extend?: () => void): Replies | Promise<Replies> {
    if (this.outageWait.refusal !== undefined) return failureReplies(steps, this.outageWait.refusal);
    if (executor.abandonedBytes > this.shared.crowdedBytes && steps.some(isRequest)) {
      this.account?.onRefused('bytes');
      return failureReplies(steps, ABANDONED);
    }
    const execute = (): Promise<Replies> => executor.execute(steps, extend, this.#closing.signal);
    if (!hasCommand(steps, (name) => name === 'keys')) return execute();
    return this.list('keys', execute).catch((cause: unknown) => failureReplies(steps, cause));
  }

  /** Runs a command that reads many keys, in a slot of its gate. Rejects with `busy` if it gets none in time. */
  list<Result>(command: keyof Store['listings'], work: () => Result | Promise<Result>): Promise<Result> {
    const { listings, account } = this.store;
    return listings[command].run(this.account ?? account, RETRY_MS_MAX, work);
  }

  /** Returns a task without a reply that must run before the command is accepted. */
  prepare(received: Received): Task | undefined {
    // Only further changes of subscriptions overlap with those that await their replies.
    if (this.subscriptions.isChanging && !changesNamedSubscriptions(received))
      return () => this.subscriptions.settled().then(() => '');
    const lookUp = received instanceof ReplyError || !this.isAuthenticated ? undefined : this.#scripts.lookUp(received);
    if (lookUp === undefined) return undefined;
    return async () => {
      // The script may exist, so a MULTI must not run without it.
      const isFound = await this.outageWait.run(lookUp, (found) => found === undefined && this.multi.isOpen);
      if (isFound === undefined) this.multi.onRefused();
      return '';
    };
  }

  accept(received: Received): Step | Task {
    if (this.account !== undefined) this.account.requests += 1;
    try {
      if (received instanceof ReplyError) throw received;
      return this.#accept(received);
    } catch (cause) {
      if (!(cause instanceof ReplyError)) throw cause;
      this.multi.onRefused();
      return failureReply(cause, false);
    }
  }

  #authenticate(password: string | undefined): RedisCaller | undefined {
    try {
      return this.peer.authenticate(password);
    } catch (cause) {
      const isFull = cause instanceof KvorumError && cause.code === 'limit-exceeded';
      if (isFull) this.shared.metrics.totals.rejectedConnections += 1;
      throw cause;
    }
  }

  #loggedIn(): Login {
    return this.#login ?? fail('NOAUTH Authentication required.');
  }

  /** An error that it throws also aborts an open MULTI. */
  #accept(given: Words): Step | Task {
    const { multi, shared } = this;
    const name = (given[0] as string).toLowerCase();
    const known = allCommands.get(name);
    shared.metrics.onCommand(known === undefined ? 'unsupported' : name);
    if (known === undefined) unsupported(given[0] as string);
    if (!hasArity(given, known.arity)) {
      if (name !== 'exec') arityError(name);
      if (multi.isOpen) this.#database = this.#databaseBeforeMulti;
      multi.clear();
      fail("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command");
    }
    if (this.protocol === 2 && this.subscriptions.size > 0) {
      if (name === 'ping' && given.length <= 2) return encodeReply(['pong', given[1] ?? ''], 2);
      if (!WHILE_SUBSCRIBED.test(name))
        fail(
          `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
        );
    }
    if (name === 'select') this.#onSelect(given[1] as string);
    if (this.#login === undefined && !BEFORE_LOGIN.test(name)) fail('NOAUTH Authentication required.');
    if (this.#database !== '0' && (dataCommands.has(name) ? usesDatabase(name) : sessionUsesDatabase(name)))
      checkDatabase(this.#database);
    const words = given.with(0, name);
    if (dataCommands.has(name)) return this.#acceptData(words);
    const command = sessionCommands.get(name);
    if (command === undefined) return this.#acceptMulti(name);
    if (multi.isOpen && name === 'watch') return '-ERR WATCH inside MULTI is not allowed\r\n';
    if (!multi.isOpen || name === 'quit' || name === 'reset') return this.#sessionTask(words);
    checkDeferrable(name);
    command.check?.(argumentsOf(words));
    multi.defer(words);
    return QUEUED;
  }

  #sessionTask(words: Words): Task {
    const command = sessionCommands.get(words[0] as string) as SessionCommand;
    const [args, writes] = [argumentsOf(words), command.writes === true];
    const attempt = this.#task(writes, async () => {
      if (writes && this.outageWait.refusal !== undefined) throw this.outageWait.refusal;
      const reply = await command.run(this, args);
      return reply === undefined ? '' : encodeReply(reply, this.protocol);
    });
    return () => this.outageWait.run(attempt, isRetryable);
  }

  /** Selects the database as soon as the SELECT arrives, so that it governs the rest of its pipeline. */
  #onSelect(database: string): void {
    // A MULTI may never run, so a SELECT in it cannot lift an earlier refusal.
    if (this.multi.isOpen && isDatabase(database)) checkDatabase(this.#databaseBeforeMulti);
    this.#database = database;
    // A refusal aborts the MULTI. At EXEC it would be one error among commands that have run.
    if (this.multi.isOpen) parseDatabase(database);
  }

  #acceptData(words: Words): Step | Task {
    const script = words[0]?.startsWith('eval') === true ? this.#scripts.resolve(words, this.callerId) : undefined;
    if (this.multi.isOpen) {
      this.multi.queue(words, script);
      return QUEUED;
    }
    const { watching } = this.multi;
    const context = { protocol: this.protocol, database: this.database, scripts: script && [script], watching };
    const wait = commandOf(words).wait?.(argumentsOf(words));
    if (wait === undefined) return requestOf([words], context);
    return this.#task(false, async () => {
      const running = this.#blocking.run(words, wait, context, this.account ?? this.store.account);
      const reply = await this.shared.metrics.countAsBlocked(running);
      // A worker blocks again on a new connection, but may exit after an error.
      this.hasEnded ||= reply === undefined || (this.closesOnFailure && isUnknown(reply));
      return this.hasEnded ? '' : (reply as string);
    });
  }

  #acceptMulti(name: string): Step | Task {
    const { multi } = this;
    if (name === 'multi') {
      if (multi.isOpen) return '-ERR MULTI calls can not be nested\r\n';
      multi.open(this.database);
      this.#databaseBeforeMulti = this.#database;
      return OK;
    }
    // A queued UNWATCH only replies OK.
    if (name === 'unwatch' && multi.isOpen) return this.#acceptData(['select', String(this.database)]);
    if (name !== 'unwatch' && !multi.isOpen) fail(`ERR ${name.toUpperCase()} without MULTI`);
    if (name === 'exec') return this.#exec();
    if (name === 'discard') this.#database = this.#databaseBeforeMulti;
    multi.clear();
    return OK;
  }

  /**
   * Closes the MULTI, and returns what runs it. A SELECT in the MULTI lasts only if the MULTI runs. A refused one lasts
   * in any case.
   */
  #exec(): Step | Task {
    const [before, after] = [this.#databaseBeforeMulti, this.#database];
    if (isDatabase(after)) this.#database = before;
    const { deferred, heldBytes } = this.multi;
    const step = this.multi.close(this.protocol, numberOf(before));
    if (this.#database === after && deferred === undefined) return step;
    this.multi.runningBytes = heldBytes;
    const hold = (reply: string): void => {
      this.multi.runningBytes += reply.length;
      // A push makes the connection count what it holds, which may evict it.
      this.outlet.push('');
    };
    const run: Task = async () => {
      const [reply = ''] = await this.execute([step]);
      if (/^\*\d/.test(reply)) this.#database = after;
      if (deferred === undefined) return reply;
      hold(reply);
      return deferred.complete(reply, this.shared.limits.redisResultBytesMax, async (words) => {
        const own = await this.subscriptions.withConfirmations(this.#sessionTask(words));
        hold(own);
        return this.isClosed ? '' : own;
      });
    };
    return () => run().finally(() => (this.multi.runningBytes = 0));
  }

  #task(writes: boolean, run: Task): Task {
    return () =>
      run().catch((cause: unknown) => {
        if (!isExpected(cause)) this.shared.onError(cause);
        return failureReply(cause, writes);
      });
  }
}

function changesNamedSubscriptions(received: Received): boolean {
  return !(received instanceof ReplyError) && received.length > 1 && SUBSCRIPTION_CHANGE.test(received[0] as string);
}

function numberOf(database: string): number {
  return database === '0' || !isDatabase(database) ? 0 : Number(database);
}
