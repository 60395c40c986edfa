/**
 * Counts client requests, and times them from the client endpoint to the reply. `not_found` and `mismatch` count as
 * answers; `refused`, `unknown` and `busy` are separate kinds of failure.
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
import { definitionOfAnswer, definitionOfResult, isAnswer } from '@kvorum/common/internal';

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

  /** Records a request. Each of its operations is counted separately. */
  note(request: GroupRequest, reply: GroupReply, tookMs: number): void {
    if (request.type === 'execute') this.#noteCommands(request, reply, tookMs);
    else if (reply.type === 'values') this.#noteGets(reply, tookMs);
    else this.#recordOperations(operationOf(request), outcomeOf(reply), tookMs, operationsIn(request));
  }

  #noteGets({ found }: Values, tookMs: number): void {
    const absent = found.filter((each) => each === undefined).length;
    this.#recordOperations('get', 'ok', tookMs, found.length - absent);
    this.#recordOperations('get', 'not_found', tookMs, absent);
  }

  #noteCommands(request: ExecuteRequest, reply: GroupReply, tookMs: number): void {
    const results = reply.type === 'results' ? reply.results : undefined;
    // Consecutive commands usually have the same type and outcome, so each run is counted at once.
    let run = { type: 'put' as OperationType, outcome: 'ok' as RequestOutcome, count: 0 };
    const command = new CommandCursor(request.commands);
    for (let place = 0; command.next(); place += 1) {
      const { type } = command.type === 'idempotent' ? unwrapped(command.decode()) : command;
      const result = results?.[place];
      const outcome = result === undefined ? outcomeOf(reply) : commandOutcome(result);
      if (type !== run.type || outcome !== run.outcome) {
        this.#recordOperations(requestOperationOf(run.type), run.outcome, tookMs, run.count);
        run = { type, outcome, count: 0 };
      }
      run.count += 1;
    }
    this.#recordOperations(requestOperationOf(run.type), run.outcome, tookMs, run.count);
  }

  #recordOperations(operation: RequestOperation, outcome: RequestOutcome, tookMs: number, count: number): void {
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
  if (!('query' in request)) return request.type;
  return request.query.type === 'gets' ? 'get' : requestOperationOf(request.query.type);
}

function outcomeOf(reply: GroupReply): RequestOutcome {
  if (reply.type === 'refused') return refusalOutcome(reply.code);
  return isAnswer(reply) ? (definitionOfAnswer(reply.type).outcome?.(reply) ?? 'ok') : 'ok';
}

function commandOutcome(outcome: CommandOutcome): RequestOutcome {
  if (outcome.type === 'refused') return refusalOutcome(outcome.code);
  return definitionOfResult(outcome.type).outcome?.(outcome) ?? 'ok';
}

function refusalOutcome(code: ErrorCode): RequestOutcome {
  if (code === 'busy') return 'busy';
  return code === 'outcome-unknown' ? 'unknown' : 'refused';
}
