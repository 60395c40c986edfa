/** `kvorum local --no-prompt`: serves until it is told to stop, and never reads standard input. */
import { once } from 'node:events';
import { isatty } from 'node:tty';
import { deferExit } from './defer-exit.ts';
import type { LocalCluster } from './local-cluster.ts';

/** A signal to stop is the normal end of `run`, and gives the exit status 0. */
export function runUnattended(run: (signal: AbortSignal) => Promise<number>): Promise<number> {
  // A script may close its pipe once it has read the line that it waits for.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  // Node.js undoes what `nohup` does to SIGHUP, but `nohup` also takes all output away from the terminal.
  const hasTerminal = isatty(1) || isatty(2);
  return deferExit(
    async (signal) => {
      const status = await run(signal);
      return signal.aborted ? 0 : status;
    },
    { SIGTERM: 'stop', SIGINT: 'stop', SIGHUP: hasTerminal ? 'stop' : 'ignore' },
  );
}

/** Announces the cluster, and prints its news until `signal` aborts. Resolves with the exit status. */
export async function serveUnattended(cluster: LocalCluster, signal: AbortSignal): Promise<number> {
  signal.throwIfAborted();
  void printNews(cluster.news.subscribe([]));
  process.stdout.write(`Ready: kvorum://${cluster.addresses.join(',')}\n`);
  await once(signal, 'abort');
  return 0;
}

async function printNews(news: AsyncIterable<string>): Promise<void> {
  for await (const line of news) process.stderr.write(`${line}\n`);
}
