/**
 * Fails each request and each line of output of every command that writes, and compares its exit status with its
 * effect.
 */
import path from 'node:path';
import { Writable } from 'node:stream';
import { expect, test } from 'vitest';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { systemError } from '@kvorum/test-support/system-error';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { tierOfRun } from '@kvorum/test-support/tier';
import { runClusterCommand } from '../../src/cluster/run-command.ts';
import { runCommands } from '../../src/index.ts';
import { Output } from '../../src/output/output.ts';
import type { RequestFault } from './faulty-dialer.ts';
import { FaultyDialer, requestFaults } from './faulty-dialer.ts';
import { advance, SecuredCluster, skippableDeadlines } from './secured-cluster.ts';
import type { WritingCommand } from './writing-commands.ts';
import { KEYS, writingCommands } from './writing-commands.ts';

type Fault = RequestFault | 'a full output';

const timeoutMs = 1000;
/** Long enough for a request in flight to take effect. */
const SETTLE_MS = 300;
/** The status of a program that an interrupted `lock` has stopped. */
const TERMINATED = 143;

const skip = skippableDeadlines();

/** Runs the command on a new cluster, with the fault at its n-th step. */
async function attempt(command: WritingCommand, fault: Fault, nth: number) {
  const cluster = new SecuredCluster(command.options);
  try {
    await cluster.healthy();
    await Promise.all(KEYS.map((key) => cluster.client.put(key, '1')));
    const file = path.join(temporaryDirectory(), 'file');
    const invocation = await command.prepare(cluster, file);
    const before = await command.read(cluster.client, file);

    const dialer = fault === 'a full output' ? undefined : new FaultyDialer(cluster, fault, nth);
    const output = outputThatFills(dialer === undefined ? nth : Infinity);
    const client = cluster.connect(dialer ?? cluster, timeoutMs);
    const streams = new Streams();
    const context = { client, timeoutMs, input: streams.input, signal: (dialer ?? new AbortController()).signal };
    const isAdministrative = typeof invocation === 'function';
    const status = isAdministrative
      ? await runClusterCommand(
          { ...context, isJson: false, output: new Output(output, streams.error, {}) },
          invocation,
        )
      : await runCommands(
          { ...context, output, error: streams.error, env: {} },
          typeof invocation === 'string' ? { type: 'text', text: invocation } : { type: 'command', words: invocation },
        );
    const hasFailed = dialer?.hasFailed ?? output.errored !== null;
    await client.close({ timeoutMs: 0 });
    await advance(SETTLE_MS);
    return { status, hasFailed, message: streams.err, before, after: await command.read(cluster.client, file) };
  } finally {
    await cluster.close();
  }
}

function outputThatFills(nth: number): Writable {
  let writes = 0;
  return new Writable({
    write(_chunk, _encoding, done) {
      writes += 1;
      done(writes < nth ? undefined : systemError('ENOSPC', 'write'));
    },
  });
}

const faults: readonly Fault[] = [...requestFaults, 'a full output'];
const cases = Object.keys(writingCommands).flatMap((name) => faults.map((fault) => [name, fault] as const));

const sample: typeof cases = [
  ['add', 'a full output'],
  ['txn', 'a lost reply and a revoked token'],
  ['delete --prefix', 'one refusal'],
  ['import', 'a full quota'],
];

test.each(tierOfRun() === 'release' ? cases : sample)(
  '%s exits with a status that matches its effect after %s at any step',
  async (name, fault) => {
    const command = writingCommands[name]!;
    const complete = await skip(attempt(command, fault, Infinity));
    expect(complete.status, complete.message).toBe(0);
    expect(complete.after).not.toEqual(complete.before);
    for (let nth = 1; ; nth += 1) {
      const { status, hasFailed, message, before, after } = await skip(attempt(command, fault, nth));
      const label = `step ${nth}, status ${status}: ${message}`;
      const promisesNoChange =
        [1, 2, 3, 5, 75].includes(status) || /nothing was (changed|written|applied)/i.test(message);
      if (status === 0) expect.soft(after, label).toEqual(complete.after);
      else if (promisesNoChange) expect.soft(after, label).toEqual(before);
      else expect.soft(fault === 'Ctrl-C' ? [4, 130, TERMINATED] : [4], label).toContain(status);
      if (!hasFailed) break;
    }
  },
  120_000,
);
