/**
 * What a connection's commands mean: who sends them, in which protocol, and whether they are inside a MULTI.
 *
 * State: the caller's client, the protocol, the database that the client asked for, and the MULTI.
 * Invariant: only a task changes the caller or the protocol, and the connection
 * accepts no command while a task is due, so every step is made with the state that the commands before it leave.
 */
import type { Client } from '@kvorum/client';
import type { Caller } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { argumentsOf, hasArity } from '../commands/command.ts';
import { checkDatabase, DATABASE, select } from '../commands/databases.ts';
import { dataCommands, usesDatabase } from '../commands/table.ts';
import { failureReply, isExpected } from '../execution/failures.ts';
import type { Step } from '../execution/request.ts';
import { requestOf } from '../execution/request.ts';
import type { Store } from '../execution/store.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import { arityError, fail, ReplyError } from '../resp/reply.ts';
import type { Received, Words } from '../resp/request-parser.ts';
import type { Login, Shared } from '../shared.ts';
import { Multi } from './multi.ts';
import type { SessionCommand } from './session-command.ts';
import { unsupported } from './session-command.ts';
import { allCommands, sessionCommands, sessionUsesDatabase } from './table.ts';

/** What the node knows about the other end of a connection. @internal */
export interface Peer {
  /** False on a node without security, which ignores passwords. */
  readonly takesTokens: boolean;
  /** Returns undefined for a wrong password, and for none where one is needed. Throws a `KvorumError` for other refusals. */
  authenticate(password: string | undefined): Caller | undefined;
  /** The client has set its name, or cleared it. */
  onNamed?(name: string): void;
}

/** Runs once the earlier steps are answered, and resolves with its encoded reply. */
export type Task = () => Promise<string>;

const BEFORE_LOGIN = /^(?:auth|hello|quit|reset)$/;
const [OK, QUEUED] = ['+OK\r\n', '+QUEUED\r\n'];

export class Session {
  readonly id: number;
  readonly shared: Shared;
  readonly peer: Peer;
  readonly multi = new Multi();
  protocol: Protocol = 2;
  /** Undefined before the first login. */
  account: ClientAccount | undefined;
  /** After QUIT. */
  hasEnded = false;
  #name = '';
  #login: Login | undefined;
  #password: string | undefined;
  /** The argument of the latest SELECT, even if that was refused. */
  #database = DATABASE;
  #databaseBeforeMulti = DATABASE;

  /** Throws a `KvorumError` if the node cannot take another client. */
  constructor(id: number, shared: Shared, peer: Peer) {
    this.id = id;
    this.shared = shared;
    this.peer = peer;
    this.reset();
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

  get callerId(): string {
    return this.#loggedIn.callerId;
  }

  get store(): Store {
    return this.#loggedIn.executor.host.store;
  }

  get client(): Client {
    return this.store.client;
  }

  logIn(password: string | undefined): void {
    const caller = this.peer.authenticate(password);
    if (caller === undefined && password !== undefined)
      fail('WRONGPASS invalid username-password pair or user is disabled.');
    const login = caller && this.shared.logIn(caller);
    this.close();
    [this.#login, this.#password] = [login, password];
    this.account ??= caller?.account;
  }

  reset(): void {
    this.multi.clear();
    [this.protocol, this.name, this.#database] = [2, '', DATABASE];
    this.logIn(undefined);
  }

  close(): void {
    this.#login?.release();
    this.#login = undefined;
  }

  /** See `Executor.execute`. */
  async execute(steps: readonly Step[]): Promise<string[]> {
    const replies = (await this.#login?.executor.execute(steps)) ?? (steps as string[]);
    this.shared.scripts.review(steps, replies);
    return replies;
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

  get #loggedIn(): Login {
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
      multi.clear();
      fail("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command");
    }
    if (name === 'select') this.#onSelect(given[1] as string);
    if (this.#login === undefined && !BEFORE_LOGIN.test(name)) fail('NOAUTH Authentication required.');
    if (this.#database !== DATABASE && (dataCommands.has(name) ? usesDatabase(name) : sessionUsesDatabase(name)))
      checkDatabase(this.#database);
    const words = given.with(0, name);
    if (dataCommands.has(name))
      return this.#acceptData(name.startsWith('eval') ? shared.scripts.resolve(words) : words);
    const command = sessionCommands.get(name);
    if (command === undefined) return this.#acceptMulti(name);
    if (multi.isOpen && name === 'watch') return '-ERR WATCH inside MULTI is not allowed\r\n';
    if (multi.isOpen && name !== 'quit' && name !== 'reset')
      fail(`ERR '${name}' inside MULTI is unsupported in Kvorum`);
    return () => this.#run(command, words);
  }

  /** Runs when the SELECT arrives, so that it governs the rest of its pipeline. */
  #onSelect(database: string): void {
    // A MULTI may never run, so a SELECT 0 in it cannot lift an earlier refusal.
    if (this.multi.isOpen && database === DATABASE) checkDatabase(this.#databaseBeforeMulti);
    this.#database = database;
    // A refusal aborts the MULTI. At EXEC it would be one error among commands that have run.
    if (this.multi.isOpen) select(database);
  }

  #acceptData(words: Words): Step {
    if (!this.multi.isOpen) return requestOf([words], this.protocol);
    this.multi.queue(words);
    return QUEUED;
  }

  #acceptMulti(name: string): Step {
    const { multi } = this;
    if (name === 'multi') {
      if (multi.isOpen) return '-ERR MULTI calls can not be nested\r\n';
      multi.open();
      this.#databaseBeforeMulti = this.#database;
      return OK;
    }
    // A queued UNWATCH only replies OK.
    if (name === 'unwatch' && multi.isOpen) return this.#acceptData(['select', DATABASE]);
    if (name !== 'unwatch' && !multi.isOpen) fail(`ERR ${name.toUpperCase()} without MULTI`);
    if (name === 'exec') return multi.close(this.protocol);
    if (name === 'discard') this.#database = this.#databaseBeforeMulti;
    multi.clear();
    return OK;
  }

  async #run({ run, writes }: SessionCommand, words: Words): Promise<string> {
    try {
      return encodeReply(await run(this, argumentsOf(words)), this.protocol);
    } catch (cause) {
      if (!isExpected(cause)) this.shared.onError(cause);
      return failureReply(cause, writes === true);
    }
  }
}
