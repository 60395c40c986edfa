/** A refusal as plain data, which can be sent and costs no stack trace. */
import type { ErrorCode } from './errors.ts';
import { KvorumError } from './errors.ts';
import type { ErrorReason } from './reasons.ts';
import { reasonCodes } from './reasons.ts';

/** Why an operation is refused before it is executed. */
export interface Problem {
  readonly code: ErrorCode;
  readonly message: string;
  readonly reason?: ErrorReason | undefined;
}

/** The problem of an operation that exceeds the limit which the reason names. @internal */
export function overLimit(reason: ErrorReason, message: string): Problem {
  return { code: reasonCodes[reason], message, reason };
}

/** @internal */
export function errorOf({ code, message, reason }: Problem): KvorumError {
  return new KvorumError(code, message, { reason });
}
