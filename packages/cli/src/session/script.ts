/**
 * Runs a script from a stream or an argument. A fatal result stops the script, and gives its status. Otherwise the
 * status is the first non-zero one of its commands. A script that is stopped early never exits with 0.
 */
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { exitStatus, isCutOff } from '../process/exit-status.ts';
import type { Output } from '../output/output.ts';
import { Overlap } from './overlap.ts';
import { linesOf, ScriptReader } from '../input/script-reader.ts';
import type { RunResult, Session } from './session.ts';
import { readInput } from '../process/standard-streams.ts';
import type { Word } from '../text/words.ts';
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
  let hasFailed = false;
  let hasLinesLeft = false;
  let lastStartedLine: number | undefined;
  const recordResult = (result: RunResult): void => {
    if (isOver) return;
    if (result.isFatal === true || status === exitStatus.done) status = result.status;
    const cannotContinue = result.exit || (isCutOff(result.status) && client.layout === undefined);
    hasFailed = result.isFatal === true && !cannotContinue;
    isOver = cannotContinue || hasFailed;
  };
  const fail = async (error: unknown, line: number | undefined): Promise<void> => {
    await lines.end();
    if (isOver) return;
    lastStartedLine = line ?? lastStartedLine;
    recordResult({ ...session.fail(error, undefined, line), exit: reader.isOutOfSync });
  };
  const runLine = async (commands: readonly Word[][], line: number | undefined): Promise<void> => {
    // Lines run alone until one of them has found the cluster.
    const isAlone = parallel === 1 || client.layout === undefined;
    await lines.begin(isAlone ? undefined : session.keysOf(commands), async (position) => {
      // The line may have waited for earlier ones.
      const mayRun = !isOver && !stop.aborted;
      if (mayRun) lastStartedLine = line;
      else hasLinesLeft = true;
      const result = mayRun ? await session.run(commands, { signal, line, position }) : notRun;
      await position.mayPrint;
      recordResult(result);
    });
  };
  try {
    for await (const line of linesOf(untilAborted(readInput(input), stop))) {
      if (stop.aborted) break;
      hasLinesLeft = line.hasNext;
      try {
        const commands = reader.push(line);
        if (commands !== undefined && commands.length > 0) await runLine(commands, currentLineNumber());
      } catch (error) {
        await fail(error, currentLineNumber());
      }
      if (isOver) break;
    }
    if (reader.open !== undefined && !stop.aborted) {
      await fail(new UsageError(`${reader.open.name} is not closed`), currentLineNumber());
    }
  } catch (error) {
    await fail(error, undefined);
  }
  await lines.end();
  if (hasFailed && hasLinesLeft && !stop.aborted) {
    const place = lastStartedLine === undefined ? '' : ` after line ${lastStartedLine}`;
    output.notice(`the script stopped${place}, because a command failed; --continue-on-error runs the rest`);
  }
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
