/**
 * Sends the requests of a plan through real client cores, and records their history.
 *
 * State: one client for each `via`, started by `connect` or by its first request, and the operations. Invariant:
 * operations that share a client id do not overlap, as the checkers require.
 */
import type { Operation, OperationResult } from '@kvorum/client/core';
import { parseLevel } from '@kvorum/client/core';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import type { Call } from '../checkers/index.ts';
import type { Origin } from '../report/operation-traces.ts';
import { toCall } from '../workload/workload.ts';
import type { SimulatedClient } from '../world/clients.ts';
import type { World } from '../world/world.ts';
import type { OperationView } from './frame.ts';
import type { Request } from './plan.ts';
import { ANY_NODE } from './plan.ts';

export const TIMEOUT_MS = 2000;
/** A value that no request can write, because values have no control characters. */
const NO_VALUE = Uint8Array.of(0);
const IN_FLIGHT = new KvorumError('outcome-unknown', 'in flight', { outcome: 'unknown' });

export interface RecordedOperation {
  readonly number: number;
  readonly request: Request;
  /** The call while it is in flight, with an unknown outcome. */
  readonly pending: Call;
  end?: { readonly atUs: number; readonly call: Call; readonly outcome: OperationResult | KvorumError };
}

export class Operations {
  readonly all: RecordedOperation[] = [];
  /** By `via`. */
  readonly clients = new Map<number, SimulatedClient>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** One for each of `all`. */
  get origins(): Origin[] {
    return this.all.map(({ request, pending, end }) => ({
      process: this.#clientOf(request.via).process,
      operation: operationOf(request),
      fromUs: pending.invokedAt,
      toUs: end?.atUs ?? Infinity,
    }));
  }

  /**
   * Makes a client find the leader of x and open a session there, outside the history. Only a write opens a session, so
   * the client submits a cas that cannot match, and cancels it while it waits for the session.
   */
  connect(via: number): void {
    const { core, clock } = this.#clientOf(via);
    const key = encodeUtf8('x');
    core.submit({ type: 'get', key }, TIMEOUT_MS, () => {
      const call = core.submit({ type: 'cas', key, expected: NO_VALUE, next: NO_VALUE }, TIMEOUT_MS, () => undefined);
      clock.setTimer(1, () => core.cancel(call));
    });
  }

  send(request: Request): void {
    const { via } = request;
    const { schedule } = this.#world;
    const client = this.#clientOf(via);
    const number = this.all.length + 1;
    const before = this.all.findLast((each) => each.request.via === via)?.end?.call;
    const id = before === undefined || before.result === 'unknown' ? number : before.client;
    const fields = { client: id, key: request.key, invokedAt: schedule.nowUs, returnedAt: Infinity };
    const operation = operationOf(request);
    const recorded: RecordedOperation = { number, request, pending: toCall(fields, operation, IN_FLIGHT) };
    this.all.push(recorded);
    const level = request.type === 'get' ? parseLevel(request.level) : undefined;
    const done = (outcome: OperationResult | KvorumError): void => {
      const isUnknown = outcome instanceof KvorumError && outcome.outcome === 'unknown';
      const call = isUnknown ? recorded.pending : toCall({ ...fields, returnedAt: schedule.nowUs }, operation, outcome);
      recorded.end = { atUs: schedule.nowUs, call, outcome };
    };
    client.core.submit(operation, TIMEOUT_MS, done, level === 'linearizable' ? undefined : level);
  }

  #clientOf(via: number): SimulatedClient {
    const client =
      this.clients.get(via) ??
      this.#world.clients.add(undefined, via === ANY_NODE ? undefined : this.#world.address(via - 1));
    this.clients.set(via, client);
    return client;
  }
}

function operationOf(request: Request): Extract<Operation, { type: Request['type'] }> {
  const key = encodeUtf8(request.key);
  if (request.type === 'get') return { type: 'get', key };
  const value = encodeUtf8(request.value);
  if (request.type === 'put') return { type: 'put', key, value };
  return {
    type: 'cas',
    key,
    expected: request.expected === '' ? undefined : encodeUtf8(request.expected),
    next: value,
  };
}

/** The call as the client knows it at that time. */
export function callAt({ pending, end }: RecordedOperation, atUs: number): Call {
  return end !== undefined && end.atUs <= atUs ? end.call : pending;
}

export function clientName(via: number): string {
  return via === ANY_NODE ? 'client' : `c${via}`;
}

export function viewAt({ number, request, pending, end }: RecordedOperation, atUs: number): OperationView {
  const ended = end !== undefined && end.atUs <= atUs ? end : undefined;
  return {
    number,
    client: clientName(request.via),
    request: requestText(request),
    invokedMs: pending.invokedAt / 1000,
    returnedMs: ended && ended.atUs / 1000,
    result: ended && resultText(ended.call, ended.outcome),
  };
}

function requestText(request: Request): string {
  if (request.type === 'get')
    return `get ${request.key}${request.level === 'linearizable' ? '' : ` (${request.level})`}`;
  if (request.type === 'put') return `put ${request.key} = ${request.value}`;
  return `cas ${request.key} from ${request.expected || 'absent'} to ${request.value}`;
}

function resultText({ result }: Call, outcome: OperationResult | KvorumError): string {
  if (typeof result === 'string')
    return `${result === 'unknown' ? 'outcome unknown' : 'failed'} (${(outcome as KvorumError).code})`;
  if (!('value' in result)) return 'OK';
  return `${'applied' in result ? 'mismatch, found ' : ''}${result.value ?? 'absent'}`;
}
