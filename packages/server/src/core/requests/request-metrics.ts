/**
 * Counts the requests of clients and times them from the gateway to the reply. Not found and mismatch are answers; refused and
 * unknown are different things.
 */
import type {
  CommandOutcome,
  Counter,
  ErrorCode,
  ExecuteRequest,
  GroupReply,
  GroupRequest,
  Histogram,
  Metrics,
  OperationType,
  RequestOperation,
  Values,
} from '@kvorum/common';
import {
  CommandCursor,
  operationsIn,
  requestOperationOf,
  requestOperations,
  requestOutcomes,
  unwrapped,
} from '@kvorum/common';

type RequestOutcome = (typeof requestOutcomes)[number];

const FAILURES: readonly RequestOutcome[] = ['refused', 'unknown', 'busy'];

interface Handles {
  readonly count: Counter;
  readonly duration: Histogram;
}

export class RequestMetrics {
  readonly #handles = new Map<RequestOperation, Map<RequestOutcome, Handles>>();

  constructor(metrics: Metrics) {
    for (const operation of requestOperations) {
      const ofOperation = new Map<RequestOutcome, Handles>();
      const duration = metrics.histogram('request_duration_seconds', { operation });
      const failedDuration = both(duration, metrics.histogram('failed_request_duration_seconds', { operation }));
      for (const outcome of requestOutcomes) {
        const labels = { operation, outcome };
        ofOperation.set(outcome, {
          count: metrics.counter('requests_total', labels),
          duration: FAILURES.includes(outcome) ? failedDuration : duration,
        });
      }
      this.#handles.set(operation, ofOperation);
    }
  }

  /** Each operation of a request counts by itself. */
  note(request: GroupRequest, reply: GroupReply, tookMs: number): void {
    if (request.type === 'execute') this.#noteCommands(request, reply, tookMs);
    else if (reply.type === 'values') this.#noteGets(reply, tookMs);
    else this.#note(operationOf(request), outcomeOf(reply), tookMs, operationsIn(request));
  }

  #noteGets({ found }: Values, tookMs: number): void {
    const absent = found.filter((each) => each === undefined).length;
    this.#note('get', 'ok', tookMs, found.length - absent);
    this.#note('get', 'not_found', tookMs, absent);
  }

  #noteCommands(request: ExecuteRequest, reply: GroupReply, tookMs: number): void {
    const results = reply.type === 'results' ? reply.results : undefined;
    // Most are like the one before, and are counted with it.
    let run = { type: 'put' as OperationType, outcome: 'ok' as RequestOutcome, count: 0 };
    const command = new CommandCursor(request.commands);
    for (let place = 0; command.next(); place += 1) {
      const { type } = command.type === 'idempotent' ? unwrapped(command.decode()) : command;
      const result = results?.[place];
      const outcome = result === undefined ? outcomeOf(reply) : commandOutcome(result);
      if (type !== run.type || outcome !== run.outcome) {
        this.#note(requestOperationOf(run.type), run.outcome, tookMs, run.count);
        run = { type, outcome, count: 0 };
      }
      run.count += 1;
    }
    this.#note(requestOperationOf(run.type), run.outcome, tookMs, run.count);
  }

  #note(operation: RequestOperation, outcome: RequestOutcome, tookMs: number, count: number): void {
    if (count === 0) return;
    const handles = this.#handles.get(operation)?.get(outcome);
    handles?.count.add(count);
    handles?.duration.observe(tookMs / 1000, count);
  }
}

function both(first: Histogram, second: Histogram): Histogram {
  return {
    observe(value, count) {
      first.observe(value, count);
      second.observe(value, count);
    },
  };
}

function operationOf(request: Exclude<GroupRequest, { type: 'execute' }>): RequestOperation {
  switch (request.type) {
    case 'open-session':
      return 'open-session';
    case 'read':
    case 'local-read':
      return request.query.type === 'gets' ? 'get' : requestOperationOf(request.query.type);
    case 'revision':
      return request.type;
  }
}

function outcomeOf(reply: GroupReply): RequestOutcome {
  switch (reply.type) {
    case 'session':
    case 'revision':
    case 'page':
    case 'values':
    case 'results':
    case 'lock-state':
    case 'lock-list':
      return 'ok';
    case 'value':
    case 'ttl':
      return reply.found === undefined ? 'not_found' : 'ok';
    case 'refused':
      return refusalOutcome(reply.code);
  }
}

function commandOutcome(outcome: CommandOutcome): RequestOutcome {
  switch (outcome.type) {
    case 'refused':
      return refusalOutcome(outcome.code);
    case 'mismatch':
    case 'rejected':
      return 'mismatch';
    case 'failed':
      return 'refused';
    case 'claim':
      return outcome.token === 0 ? 'mismatch' : 'ok';
    case 'deleted':
    case 'revoked':
      return outcome.existed ? 'ok' : 'not_found';
    default:
      return 'ok';
  }
}

function refusalOutcome(code: ErrorCode): RequestOutcome {
  if (code === 'busy') return 'busy';
  return code === 'outcome-unknown' ? 'unknown' : 'refused';
}
