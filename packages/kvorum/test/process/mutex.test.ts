/** Mutual exclusion among real processes, while holders are paused past their lease and servers are killed. */
import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from '@kvorum/client';
import { expect, it, onTestFinished } from 'vitest';
import { testBench } from '../../../server/test/process/support/bench.ts';
import { Cluster } from '../../../server/test/process/support/cluster.ts';
import { until, WAIT_MS_MAX, within } from '../../../server/test/process/support/deadline.ts';
import { isPosix } from '../../../server/test/process/support/platform.ts';

const SERVERS = 3;
const CONTENDERS = 5;

function startContender(servers: string): ChildProcess {
  const contender = fork(new URL('support/contender.js', import.meta.url), [servers], { execArgv: [] });
  onTestFinished(() => void contender.kill('SIGKILL'));
  return contender;
}

async function nextReport<Report>(contender: ChildProcess): Promise<Report> {
  const messages: unknown[] = await within('report of a contender', WAIT_MS_MAX, once(contender, 'message'));
  return messages[0] as Report;
}

function order<Report>(contender: ChildProcess, word: 'pause' | 'stop'): Promise<Report> {
  contender.send(word);
  return nextReport(contender);
}

it.runIf(isPosix)('counts exactly while holders are paused past their lease and servers are killed', async () => {
  const cluster = await Cluster.form(testBench(), SERVERS);
  const servers = cluster.endpoints.join();
  await using client = await connect({ servers, timeoutMs: WAIT_MS_MAX });
  const count = async (): Promise<number> => Number((await client.get('{counter}/value'))?.text ?? 0);
  const progress = async (): Promise<void> => {
    const goal = (await count()) + 2 * CONTENDERS;
    await until('increments', WAIT_MS_MAX, async () => (await count()) >= goal);
  };
  const contenders = Array.from({ length: CONTENDERS }, () => startContender(servers));

  // Each server is killed once, so the lock's leader is among them.
  for (const [place, paused] of contenders.slice(0, SERVERS).entries()) {
    const { token } = await order<{ token: number }>(paused, 'pause');
    await until('next holder', WAIT_MS_MAX, async () => {
      const { holders } = await client.mutex('counter').state();
      return holders.some((holder) => holder.token > token);
    });
    await cluster.server(place).end('SIGKILL');
    await progress();
    paused.kill('SIGCONT');
    expect(await nextReport(paused)).toEqual({ aborted: true, outcome: 'refused' });
    cluster.start(place);
    await cluster.healthy();
  }

  const reports = await Promise.all(contenders.map((contender) => order<{ increments: number }>(contender, 'stop')));
  for (const { increments } of reports) expect(increments).toBeGreaterThan(0);
  expect(await count()).toBe(reports.reduce((sum, { increments }) => sum + increments, 0));
});
