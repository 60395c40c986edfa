/**
 * Makes the failures of standard input and output visible that Node.js hides.
 */
import { fstatSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { exitStatus } from './exit-status.ts';
import { fileFault } from './file-fault.ts';
import { UsageError } from '../text/words.ts';

/** Both a session and the guard of its process see a failure, which needs one message. */
const reported = new WeakSet<Error>();

/**
 * From now on, a process that loses output does not exit with status 0, whichever code wrote the output. `writes` says
 * that the program has changed something if it succeeds. @internal
 */
export function guardStandardOutput(writes = false): void {
  let failure: Error | undefined;
  completeShortWrites(process.stdout);
  process.stdout.on('error', (error: Error) => (failure ??= error));
  process.once('exit', (status) => {
    // process.exit() does not wait for the error event.
    const error = failure ?? process.stdout.errored;
    if (error === null) return;
    const lost = reportLostOutput(error, writes && status === exitStatus.done, (line) =>
      process.stderr.write(`${line}\n`),
    );
    if (status === exitStatus.done) process.exitCode = lost;
  });
}

/** Returns the exit status. A closed pipe (`| head`) gets no message, as with other Unix tools. */
export function reportLostOutput(
  error: NodeJS.ErrnoException,
  hasWritten: boolean,
  tell: (line: string) => void,
): number {
  if (error.code === 'EPIPE' || error.code === 'ERR_STREAM_DESTROYED') return exitStatus.closedPipe;
  const effect = hasWritten ? '; the command has taken effect' : '';
  if (!reported.has(error)) tell(`cannot write the output: ${fileFault(error)}${effect}`);
  reported.add(error);
  return hasWritten ? exitStatus.unknown : exitStatus.usage;
}

/**
 * When standard output is a file, Node.js ignores how many bytes a write took, so a disk that fills up truncates the
 * output without an error. Writing the remainder raises the error. Pipes and terminals are sockets, which do that
 * themselves.
 */
export function completeShortWrites(stream: Writable): void {
  if (stream !== process.stdout || !('fd' in stream) || (stream as Writable) instanceof Socket) return;
  const { fd } = process.stdout;
  stream._write = (chunk: Buffer, _encoding, done) => {
    try {
      writeFileSync(fd, chunk);
    } catch (error) {
      return done(error as Error);
    }
    done();
  };
}

/**
 * The chunks of an input. A failed read throws a UsageError, and so does a directory, which Node.js presents as empty.
 */
export async function* readInput(input: Readable): AsyncGenerator<Uint8Array, void, undefined> {
  if ('fd' in input && input.fd === 0 && fstatSync(0).isDirectory()) {
    throw new UsageError('cannot read standard input: it is a directory');
  }
  try {
    for await (const chunk of input as AsyncIterable<Uint8Array | string>) {
      yield typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    }
  } catch (error) {
    throw new UsageError(`cannot read standard input: ${fileFault(error as NodeJS.ErrnoException)}`);
  }
}
