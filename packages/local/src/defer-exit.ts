/**
 * Keeps signals and uncaught errors from ending this process before it has stopped its servers.
 *
 * State: the first signal and the first uncaught error. Later ones change nothing, so they cannot cut the wait short.
 */
import { constants } from 'node:os';
import { inspect } from 'node:util';

type Signal = NodeJS.Signals;

const STOP_SIGNALS: readonly Signal[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGBREAK'];
/** These end a process only if nothing else listens, as `lock` does to forward them to its program. */
const OTHER_FATAL_SIGNALS: readonly Signal[] = ['SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGABRT', 'SIGXCPU', 'SIGPWR'];
const SIGNALS = [...STOP_SIGNALS, ...OTHER_FATAL_SIGNALS];
const SIGNALLED = 128;

/** The signals that do not end the process: `stop` only aborts `stopping`, and `ignore` does nothing. */
type SignalRules = Partial<Record<Signal, 'stop' | 'ignore'>>;

/** Aborts `stopping` on a signal or an uncaught error, waits for `run`, and then ends the process by that cause. */
export async function deferExit(
  run: (stopping: AbortSignal) => Promise<number>,
  rules: SignalRules = {},
): Promise<number> {
  const stopping = new AbortController();
  let signal: Signal | undefined;
  let failure: string | undefined;
  const onSignal = (name: Signal): void => {
    if (OTHER_FATAL_SIGNALS.includes(name) && process.listenerCount(name) > 1) return;
    if (rules[name] === 'ignore') return;
    if (rules[name] !== 'stop') signal ??= name;
    stopping.abort();
  };
  const onError = (error: unknown): void => {
    failure ??= inspect(error);
    stopping.abort();
  };
  for (const name of SIGNALS) process.on(name, onSignal);
  process.on('uncaughtException', onError);
  try {
    return await run(stopping.signal);
  } finally {
    if (failure !== undefined) process.stderr.write(`${failure}\n`);
    if (signal !== undefined) endBySignal(signal);
    if (failure !== undefined) process.exit(1);
    for (const name of SIGNALS) process.off(name, onSignal);
    process.off('uncaughtException', onError);
  }
}

/**
 * Windows, and process 1 of a container, cannot die of their own signal, and exit with the status that a shell reports.
 */
function endBySignal(signal: Signal): never {
  // An abandoned prompt has not restored the terminal, which may also be gone.
  if (process.stdin.isRaw) process.stdin.once('error', () => undefined).setRawMode(false);
  process.once('exit', () => {
    process.removeAllListeners(signal);
    if (process.platform !== 'win32') process.kill(process.pid, signal);
  });
  process.exit(SIGNALLED + constants.signals[signal]);
}
