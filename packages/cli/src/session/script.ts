/**
 * Lines of commands from a stream, or from an argument. A line that fails does not keep the following ones from
 * running; the exit status is that of the first command that did not give 0. A script that is stopped early never
 * gives 0.
 */
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { exitStatus, isCutOff } from '../process/exit-status.ts';
import type { Output } from '../output/output.ts';
import { Overlap } from './overlap.ts';
import { linesOf, ScriptReader } from '../input/script-reader.ts';
import type { Ran, Session } from './session.ts';
import { readInput } from '../process/standard-streams.ts';
import { UsageError } from '../text/words.ts';

export interface ScriptOptions {
  readonly client: Pick<Client, 'layout'>;
  readonly session: Session;
  readonly output: Output;
  readonly signal: AbortSignal;
  /** So many lines at a time; see {@link Overlap}. */
  readonly parallel: number;
}

const notRun: Ran = { status: exitStatus.done, exit: false };

/** The commands of a stream; messages name their lines. */
export function runLines(input: Readable, options: ScriptOptions): Promise<number> {
  return runScript(input, options, true);
}

/** The commands of `-e`. */
export function runText(text: string, options: ScriptOptions): Promise<number> {
  return runScript(Readable.from([text]), options, false);
}

/**
 * Stops early when the output is lost, and when no server could be reached at all: waiting for one again with each line
 * helps nobody. Lost output does not cancel the commands in flight, so their outcomes stay known.
 */
async function runScript(input: Readable, options: ScriptOptions, numbered: boolean): Promise<number> {
  const { client, session, output, signal, parallel } = options;
  const stop = AbortSignal.any([signal, output.broken]);
  const reader = new ScriptReader();
  const place = (): number | undefined => (numbered ? reader.first : undefined);
  const lines = new Overlap(parallel);
  let status = 0;
  let isOver = false;
  let lastBegun: number | undefined;
  const note = (ran: Ran): void => {
    if (isOver) return;
    status ||= ran.status;
    const cutOff = isCutOff(ran.status) && client.layout === undefined;
    isOver = ran.exit || cutOff;
  };
  const fail = async (error: unknown, line: number | undefined): Promise<void> => {
    await lines.end();
    note({ status: session.showError(error, undefined, line), exit: reader.lost });
  };
  try {
    for await (const line of linesOf(untilAborted(readInput(input), stop))) {
      if (stop.aborted) break;
      try {
        const commands = reader.push(line);
        if (commands === undefined || commands.length === 0) continue;
        const first = place();
        lastBegun = first;
        // The first one finds the cluster.
        const isAlone = parallel === 1 || client.layout === undefined;
        const keys = isAlone ? undefined : session.keysOf(commands);
        await lines.begin(keys, async (position) => {
          // The line may have waited for earlier ones.
          const ran = stop.aborted ? notRun : await session.run(commands, { signal, line: first, position });
          await position.mayPrint;
          note(ran);
        });
      } catch (error) {
        await fail(error, place());
      }
      if (isOver) return status;
    }
    if (reader.open !== undefined && !stop.aborted) {
      await fail(new UsageError(`${reader.open.name} is not closed`), place());
    }
  } catch (error) {
    await fail(error, undefined);
  }
  await lines.end();
  if (output.broken.aborted && lastBegun !== undefined) {
    output.notice(`the output was lost, so the script stopped; no line after line ${lastBegun} was run`);
  }
  return stop.aborted ? status || exitStatus.interrupted : status;
}

/** Does not wait for input that may never come once it is to stop. */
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
