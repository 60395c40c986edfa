/**
 * Failures as HTTP replies: `{ error, code, reason, outcome }`.
 *
 * Invariant: the status is 504 if and only if a write may have been applied, except for an internal error (500).
 */
import type { ErrorCode, ErrorReason } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { inTermsOfFlags, isSpaceRefusal } from '@kvorum/common/internal';
import type { Headers, Reply } from './reply.ts';
import { json } from './reply.ts';

/** The codes that only the HTTP API has. @internal */
export type HttpErrorCode = 'not-found' | 'method-not-allowed' | 'precondition-failed' | 'request-timeout' | 'internal';

/** A refusal with a status of its own. Nothing was applied. @internal */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly status: number;
  readonly code: ErrorCode | HttpErrorCode;
  readonly reason: ErrorReason | undefined;
  readonly headers: Headers;

  constructor(
    status: number,
    code: ErrorCode | HttpErrorCode,
    message: string,
    headers: Headers = {},
    reason?: ErrorReason,
  ) {
    super(message);
    this.status = status;
    this.code = code;
    this.reason = reason;
    this.headers = headers;
  }
}

/** Why the host turns a request away. @internal */
export interface Refusal {
  readonly status: number;
  readonly reason: string;
}

/** Every other code means that the cluster cannot serve the request now: 503. */
const statuses: Partial<Record<ErrorCode, number>> = {
  'bad-request': 400,
  'bad-cursor': 400,
  'cross-partition': 400,
  'foreign-session': 400,
  'invalid-value': 400,
  unauthenticated: 401,
  forbidden: 403,
  'not-in-history': 404,
  conflict: 409,
  'lease-expired': 409,
  'limit-exceeded': 409,
  'lock-lost': 409,
  'not-a-number': 409,
  'out-of-range': 409,
  'permits-mismatch': 409,
  'too-large': 413,
  'idempotency-conflict': 422,
  unsupported: 501,
  'unsupported-version': 501,
};

const refusalCodes: Partial<Record<number, ErrorCode>> = {
  401: 'unauthenticated',
  403: 'forbidden',
  503: 'unavailable',
};

const requiredHeaders: Partial<Record<number, Headers>> = {
  401: { 'www-authenticate': 'Bearer' },
  503: { 'retry-after': '1' },
};

/** @internal */
export function badRequest(message: string): HttpError {
  return new HttpError(400, 'bad-request', message);
}

/** @internal */
export function notFound(message: string, headers?: Headers): HttpError {
  return new HttpError(404, 'not-found', message, headers);
}

export function refusalError({ status, reason }: Refusal): HttpError {
  return new HttpError(status, refusalCodes[status] ?? 'bad-request', reason);
}

export function isExpected(error: unknown): error is HttpError | KvorumError {
  return error instanceof HttpError || error instanceof KvorumError;
}

function statusOf(error: KvorumError): number {
  if (error.reason === 'large-redis-value') return 409;
  return isSpaceRefusal(error) ? 507 : (statuses[error.code] ?? 503);
}

export function errorReply(error: unknown): Reply {
  if (!isExpected(error)) {
    return json({ error: "internal error; see the node's log", code: 'internal', outcome: 'unknown' }, 500);
  }
  const isOwn = error instanceof HttpError;
  const outcome = isOwn ? 'not-applied' : error.outcome;
  const status = isOwn ? error.status : outcome === 'unknown' ? 504 : statusOf(error);
  const headers = { ...requiredHeaders[status], ...(isOwn && error.headers) };
  const { code, reason } = error;
  return json({ error: isOwn ? error.message : inTermsOfFlags(error.detail), code, reason, outcome }, status, headers);
}

/** Quotes a user's text in a message, shortened. */
export function quote(text: string): string {
  return JSON.stringify(text.length > 64 ? `${text.slice(0, 64)}...` : text);
}
