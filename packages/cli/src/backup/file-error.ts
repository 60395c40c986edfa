import { KvorumError } from '@kvorum/common';
import { inTermsOfFlags, isRefusedCall } from '@kvorum/common/internal';
import { fileFault } from '../process/file-fault.ts';
import { UsageError } from '../text/words.ts';

/** Turns the errors of files and streams into those that a session shows. Returns others unchanged. */
export function explainFileError(error: unknown, what: string, describe = fileFault): unknown {
  if (!(error instanceof Error)) return error;
  if (error.name === 'AbortError') return new KvorumError('cancelled', 'it was cancelled');
  if (!isRefusedCall(error)) return error;
  return new UsageError(`${what}: ${error.code === 'EEXIST' ? 'it already exists' : describe(error)}`);
}

/** Returns the text of an expected failure, and throws any other. */
export function detailOf(error: unknown): string {
  if (error instanceof KvorumError) return inTermsOfFlags(error.detail);
  if (error instanceof UsageError) return error.message;
  throw error;
}
