/**
 * The `Call` that a handler gets.
 *
 * State: the abort controller, once a handler has asked for the signal.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { CallOptions, Client } from '@kvorum/client';
import type { ClientAccount } from '@kvorum/common/internal';
import type { Call } from './route.ts';

const NO_OPTIONS: CallOptions = {};
const NO_BYTES = new Uint8Array(0);

export class RequestCall implements Call<Record<string, unknown>> {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly name: Uint8Array;
  readonly query: Record<string, unknown>;
  readonly account: ClientAccount;
  options: Call['options'];
  bytes: Uint8Array = NO_BYTES;
  body: unknown;
  callerClient: Client | undefined;
  /** The controllers of all calls in flight, which the API aborts when it closes. */
  readonly #controllers: Set<AbortController>;
  #controller: AbortController | undefined;

  constructor(
    response: ServerResponse,
    name: Uint8Array,
    query: Record<string, unknown>,
    account: ClientAccount,
    controllers: Set<AbortController>,
  ) {
    this.request = response.req;
    this.response = response;
    this.name = name;
    this.query = query;
    this.account = account;
    this.options = query['timeout'] === undefined ? NO_OPTIONS : { timeoutMs: query['timeout'] as number };
    this.#controllers = controllers;
  }

  get client(): Client {
    if (this.callerClient === undefined) throw new Error('a public route has no client');
    return this.callerClient;
  }

  get signal(): AbortSignal {
    this.#controller ??= this.#watchConnection();
    return this.#controller.signal;
  }

  #watchConnection(): AbortController {
    const controller = new AbortController();
    const onClose = (): void => {
      this.#controllers.delete(controller);
      if (!this.response.writableFinished) controller.abort();
    };
    this.#controllers.add(controller);
    if (this.response.destroyed) onClose();
    else this.response.once('close', onClose);
    return controller;
  }
}
