/**
 * Runs a script from a stream or an argument. The script continues after a line fails, and exits with the first
 * non-zero status of its commands. A script that is stopped early never exits with 0.
 */
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { exitStatus, isCutOff } from '../process/exit-status.ts';
import type { Output } from '../output/output.ts';
import { Overlap } from './overlap.ts';
import { linesOf, ScriptReader } from '../input/script-reader.ts';
import type { RunResult, Session } from './session.ts';
import { readInput } from '../process/standard-streams.ts';
import { UsageError } from '../text/words.ts';

export interface ScriptOptions {
  readonly client: Pick<Client, 'layout'>;
  readonly session: Session;
  readonly output: Output;
  readonly signal: AbortSignal;
  /** The most lines that run concurrently; see {@link Overlap}. */
  readonly parallel: number;
}

const notRun: RunResult = { status: exitStatus.done, exit: false };

/** Runs the commands of a stream. Error messages include line numbers. */
export function runLines(input: Readable, options: ScriptOptions): Promise<number> {
  return runScript(input, options, true);
}

/** Runs the commands of `-e`. */
export function runText(text: string, options: ScriptOptions): Promise<number> {
  return runScript(Readable.from([text]), options, false);
}

/**
 * The script stops early if its output is lost, or if no server was ever reached, since each further line would only
 * wait again. Lost output does not cancel the commands in flight, so their outcomes stay known.
 */
async function runScript(input: Readable, options: ScriptOptions, showsLineNumbers: boolean): Promise<number> {
  const { client, session, output, signal, parallel } = options;
  const stop = AbortSignal.any([signal, output.broken]);
  const reader = new ScriptReader();
  const currentLineNumber = (): number | undefined => (showsLineNumbers ? reader.firstLineNumber : undefined);
  const lines = new Overlap(parallel);
  let status = 0;
  let isOver = false;
  let lastStartedLine: number | undefined;
  const recordResult = (result: RunResult): void => {
    if (isOver) return;
    status ||= result.status;
    const cutOff = isCutOff(result.status) && client.layout === undefined;
    isOver = result.exit || cutOff;
  };
  const fail = async (error: unknown, line: number | undefined): Promise<void> => {
    await lines.end();
    const errorStatus = session.showError(error, undefined, line);
    recordResult({ status: errorStatus, exit: reader.isOutOfSync });
  };
  try {
    for await (const line of linesOf(untilAborted(readInput(input), stop))) {
      if (stop.aborted) break;
      try {
        const commands = reader.push(line);
        if (commands === undefined || commands.length === 0) continue;
        const lineNumber = currentLineNumber();
        lastStartedLine = lineNumber;
        // Lines run alone until one of them has found the cluster.
        const isAlone = parallel === 1 || client.layout === undefined;
        const keys = isAlone ? undefined : session.keysOf(commands);
        await lines.begin(keys, async (position) => {
          // The line may have waited for earlier ones.
          const result = stop.aborted ? notRun : await session.run(commands, { signal, line: lineNumber, position });
          await position.mayPrint;
          recordResult(result);
        });
      } catch (error) {
        await fail(error, currentLineNumber());
      }
      if (isOver) return status;
    }
    if (reader.open !== undefined && !stop.aborted) {
      await fail(new UsageError(`${reader.open.name} is not closed`), currentLineNumber());
    }
  } catch (error) {
    await fail(error, undefined);
  }
  await lines.end();
  if (output.broken.aborted && lastStartedLine !== undefined) {
    output.notice(`the output was lost, so the script stopped; no line after line ${lastStartedLine} was run`);
  }
  if (stop.aborted && status === exitStatus.done) return exitStatus.interrupted;
  return status;
}

/** Yields the input until `stop` aborts, without waiting for a pending read. */
async function* untilAborted<T>(input: AsyncIterable<T>, stop: AbortSignal): AsyncGenerator<T> {
  const iterator = input[Symbol.asyncIterator]();
  const aborted = new Promise<undefined>((resolve) => {
    if (stop.aborted) resolve(undefined);
    else stop.addEventListener('abort', () => resolve(undefined), { once: true });
  });
  for (;;) {
    const next = await Promise.race([iterator.next(), aborted]);
    if (next === undefined) {
      void iterator.return?.();
      return;
    }
    if (next.done) return;
    yield next.value;
  }
}
