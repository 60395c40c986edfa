/** The two ways to run nodes: each in its own process, in any language, or all in this process, on the run's clock. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import type { Clock } from '@kvorum/common';
import { Lines } from '../node/lines.ts';
import { MaelstromNode } from '../node/maelstrom-node.ts';
import type { Message } from '../node/message.ts';
import { checkIds, parseEnvelope } from '../node/message.ts';
import { isClient } from './network.ts';
import { Chance } from './random.ts';
import type { NodeHost, StartNode } from './run.ts';
import { RunAborted } from './run.ts';

/** The running nodes. They are killed at exit, so none outlives this process unless this process is itself killed. */
const running = new Set<ChildProcess>();
/** Whether `killNodes` was called, after which the end of a node is no failure of the run. */
let isExiting = false;
process.on('exit', () => running.forEach(kill));

/** Kills all nodes, and waits until they have ended. */
export async function killNodes(): Promise<void> {
  isExiting = true;
  const alive = [...running].filter((child) => child.exitCode === null && child.signalCode === null);
  running.forEach(kill);
  await Promise.allSettled(alive.map((child) => once(child, 'exit')));
}

/**
 * `command` must be an absolute path, because nodes run in the system's temporary directory, as they do under the
 * harness. `onLog` gets each line of a node's standard error.
 */
export function processHost(
  command: string,
  args: readonly string[],
  onLog: (id: string, line: string) => void,
): StartNode {
  return (id, send, fail) => {
    const child = start(id, command, args);
    running.add(child);
    let isStopping = false;
    const ended = new Promise<void>((resolve) => {
      child.on('error', (error) => {
        running.delete(child);
        const { code, message } = error as NodeJS.ErrnoException;
        const hint = code === 'EACCES' ? ': it must be a file that may be executed (chmod +x)' : '';
        fail(`cannot be started: ${message}${hint}`);
        resolve();
      });
      child.on('close', (status, signal) => {
        running.delete(child);
        if (!isStopping && !isExiting)
          fail(
            `ended before the run did, with ${signal ?? `status ${status ?? '?'}`}: --log-stderr shows its last words`,
          );
        resolve();
      });
    });
    const lines = new Lines(
      (line) => {
        if (!isStopping) take(line, send, fail);
      },
      () => fail('wrote a line that is longer than any message can be'),
    );
    // The streams are missing if the process could not be spawned.
    child.stdout?.setEncoding('utf8').on('data', (text: string) => lines.add(text));
    const errors = new Lines(
      (line) => onLog(id, line),
      () => undefined,
    );
    child.stderr?.setEncoding('utf8').on('data', (text: string) => errors.add(text));
    // A write fails if the node has exited, which the handlers above report.
    child.stdin?.on('error', () => undefined);
    return {
      receive: (message) => void child.stdin?.write(`${JSON.stringify(message)}\n`),
      stop: () => {
        isStopping = true;
        kill(child);
        return ended;
      },
    };
  };
}

function start(id: string, command: string, args: readonly string[]): ChildProcess {
  try {
    // The node gets its own process group, so that its children are killed with it. The command may be a wrapper
    // script.
    return spawn(command, args, { cwd: tmpdir(), detached: true });
  } catch (error) {
    throw new RunAborted(`${id} cannot be started: ${(error as Error).message}`);
  }
}

function kill(child: ChildProcess): void {
  if (child.pid === undefined || !running.has(child)) return;
  try {
    process.kill(-child.pid, 'SIGKILL');
  } catch {
    // The process has already exited.
  }
}

function take(line: string, send: (message: Message) => void, fail: (reason: string) => void): void {
  let message;
  try {
    message = parseOutput(line);
  } catch (error) {
    fail(`wrote a line that is no message: ${(error as Error).message}: ${line.slice(0, 300)}`);
    return;
  }
  send(message);
}

const TEXT = /"(?:[^"\\]|\\.)*"/g;
/**
 * Matches a number with a fraction or an exponent. JavaScript reads 2.0 as 2, but the harness does not, and its clients
 * accept only integers.
 */
const FRACTION = /-?\d+[.eE][-+\d.eE]*/;

const IDS = /"(?:msg_id|in_reply_to)"\s*:\s*[^\s,}]+/g;

/**
 * Parses a node's output as strictly as the harness does, but says what is wrong. The bodies of messages between nodes
 * are not checked.
 */
function parseOutput(line: string): Message {
  const message = parseEnvelope(line, {});
  const extra = Object.keys(message).find((name) => !['id', 'src', 'dest', 'body'].includes(name));
  if (extra !== undefined) throw new Error(`"${extra}" must not stand beside "src", "dest" and "body"`);
  const { src, dest, body } = message;
  const { id } = message as { readonly id?: unknown };
  if (id !== undefined && !Number.isSafeInteger(id))
    throw new Error(`"id" must be an integer, not ${JSON.stringify(id)}`);
  if (isClient(dest)) {
    // A generated id, and an error's extra fields, may be any number.
    const isFree = body.type === 'generate_ok' || body.type === 'error';
    const numbers = isFree ? (line.match(IDS) ?? []).join() : line;
    const [fraction] = FRACTION.exec(numbers.replace(TEXT, '')) ?? [];
    if (fraction !== undefined) throw new Error(`clients take integers only, and ${fraction} is none`);
    checkIds(body);
  }
  return { src, dest, body };
}

/** `setUp` gives a node its handlers. */
export function simulatedHost(
  clock: Clock,
  seed: number,
  setUp: (node: MaelstromNode) => void,
  onLog: (id: string, line: string) => void = () => undefined,
): StartNode {
  return (id, send, fail): NodeHost => {
    let isStopped = false;
    /** This clock runs no callback after the node has stopped. */
    const own: Clock = {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, () => void (isStopped || callback())),
      defer: (callback) => clock.defer(() => void (isStopped || callback())),
    };
    const node = new MaelstromNode({
      clock: own,
      random: new Chance(seed, id),
      write: (line) => take(line, send, fail),
      log: (line) => onLog(id, line),
    });
    setUp(node);
    return {
      receive: (message) => node.take(message),
      stop: () => {
        isStopped = true;
        return Promise.resolve();
      },
    };
  };
}
