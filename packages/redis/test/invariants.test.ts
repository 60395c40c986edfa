/** Each test plants a defect in the gateway, and expects the check of an invariant to notice it. */
import { transactionPartsOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { takeViolations } from '@kvorum/test-support/violations';
import { KeyQueues } from '../src/execution/scheduling/key-queues.ts';
import type { Done } from '../src/execution/run-batch.ts';
import { Runners } from '../src/execution/threads/runners.ts';
import { RepeatedQueries } from '../src/execution/transaction/repeated-queries.ts';
import { Reader } from '../src/execution/transaction/reader.ts';
import { BlockedClients } from '../src/services/blocked-clients.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
afterAll(() => cluster.close());
afterEach(() => void vi.restoreAllMocks());

/** Returns the violations during the commands, each of which needs a transaction. */
async function violationsOf(...commands: string[]): Promise<string> {
  const gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  for (const command of commands) await redis.call(...command.split(' '));
  // The gateway rethrows a violation that it has caught.
  await gateway[Symbol.asyncDispose]().catch(() => undefined);
  return takeViolations();
}

function alterNextRun(alter: (done: Done) => unknown): void {
  vi.spyOn(Runners.prototype, 'run').mockImplementationOnce(async function (this: Runners, ...args) {
    const done = (await this.run(...args)) as Done;
    alter(done);
    return done;
  });
}

it('finds no violation without a defect', async () => {
  expect(await violationsOf('rpush list a')).toBe('');
});

it('notices a commit that has no version for a used key', async () => {
  alterNextRun(({ used }) => used.push('unread'));
  expect(await violationsOf('rpush list a')).toContain('a commit checks every key that was used');
});

it('notices a value that is read twice in one attempt', async () => {
  vi.spyOn(Reader.prototype, 'load').mockImplementationOnce(async function (this: Reader, needs) {
    await this.load(needs);
    this.expectAbsent(['absent', 'absent']);
  });
  expect(await violationsOf('rpush list a')).toContain('a value never changes once an attempt has read it');
});

it.each([
  { by: 'the transaction', cause: new KvorumError('too-large', 'no space', { reason: 'quota' }) },
  { by: 'a large request', cause: new KvorumError('too-large', 'too many changes') },
  { by: 'the session', cause: new KvorumError('busy', 'overloaded') },
])('notices that $by would repeat a committed write', async ({ cause }) => {
  vi.spyOn(RepeatedQueries.prototype, 'learn').mockImplementationOnce(() => {
    throw cause;
  });
  // The commit changes no key that was read, so the validation of the refusal passes.
  expect(await violationsOf('mset a 1 b 2')).toContain('steps run again only after an attempt that wrote');
});

it('notices a conflict that would pass for a commit', async () => {
  const parts = Object.getPrototypeOf(transactionPartsOf(cluster.client));
  vi.spyOn(parts, 'commit').mockResolvedValueOnce({ type: 'conflict', failed: [] });
  expect(await violationsOf('mset a 1 b 2')).toContain('a commit without checks has no conflict');
});

it('notices a run with more replies than steps', async () => {
  alterNextRun(({ replies }) => replies.push('+OK\r\n'));
  expect(await violationsOf('rpush list a')).toContain('each step gets one reply');
});

it('notices a reply that no job takes', async () => {
  alterNextRun(({ replies }) =>
    vi.spyOn(BlockedClients.prototype, 'onGroupReads').mockImplementationOnce(() => void replies.push('+OK\r\n')),
  );
  expect(await violationsOf('hset hash a 1')).toContain('each step gets one reply');
});

it('notices a job that runs twice', async () => {
  vi.spyOn(KeyQueues.prototype, 'add').mockImplementationOnce(function (this: KeyQueues<never>, job) {
    this.add(job);
    this.add({ ...job });
  });
  // The second command waits for the key until the copy of the first has run.
  expect(await violationsOf('hset twice a 1', 'hset twice a 2')).toContain('each step gets one reply');
});
