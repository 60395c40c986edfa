/**
 * Carries an error between threads. A structured clone would lose its class and its system error code, which decide
 * what a node does.
 */
import { CorruptRecord } from '../../../core/index.ts';
import { NoRoom } from '../disk-room.ts';

export interface SentError {
  /** The error's standard fields and its enumerable properties, such as `code` and `syscall`. */
  readonly fields: Pick<Error, 'name' | 'message' | 'stack'>;
  readonly cause: SentError | undefined;
}

export function errorToSend(thrown: unknown): SentError {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  const { name, message, stack = '', cause } = error;
  const plain = Object.entries(error).filter(([, value]) => typeof value === 'string' || typeof value === 'number');
  return {
    fields: { ...Object.fromEntries(plain), name, message, stack },
    cause: cause === undefined ? undefined : errorToSend(cause),
  };
}

export function receivedError({ fields, cause }: SentError): Error {
  const Kind = fields.name === 'NoRoom' ? NoRoom : fields.name === 'CorruptRecord' ? CorruptRecord : Error;
  return Object.assign(new Kind(fields.message, cause && { cause: receivedError(cause) }), fields);
}
