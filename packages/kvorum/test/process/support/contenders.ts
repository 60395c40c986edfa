/** Processes that count under a mutex. The count must be exact, also when a holder is paused past its lease. */
import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'vitest';
import type { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX, within } from '@kvorum/test-support/servers/deadline';

const CONTENDERS = 5;

async function nextReport<Report>(contender: ChildProcess): Promise<Report> {
  const messages: unknown[] = await within('report of a contender', WAIT_MS_MAX, once(contender, 'message'));
  return messages[0] as Report;
}

function order<Report>(contender: ChildProcess, word: 'pause' | 'stop'): Promise<Report> {
  contender.send(word);
  return nextReport(contender);
}

/** A `Workload`. */
export async function startContenders(cluster: Cluster) {
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
  const count = async (): Promise<number> => Number((await client.get('{counter}/value'))?.text ?? 0);
  const contenders = Array.from({ length: CONTENDERS }, () => {
    const contender = fork(new URL('contender.js', import.meta.url), [cluster.endpoints.join()], { execArgv: [] });
    cluster.bench.atEnd(() => void contender.kill('SIGKILL'));
    return contender;
  });

  return {
    /**
     * Pauses a contender while it holds the lock, until another one does. The returned function resumes it, and expects
     * its write to fail.
     */
    async pauseHolder(place: number): Promise<() => Promise<void>> {
      const paused = contenders[place];
      const { token } = await order<{ token: number }>(paused, 'pause');
      await until('next holder', WAIT_MS_MAX, async () => {
        const { holders } = await client.mutex('counter').state();
        return holders.some((holder) => holder.token > token);
      });
      return async () => {
        paused.kill('SIGCONT');
        expect(await nextReport(paused)).toEqual({ aborted: true, outcome: 'refused' });
      };
    },
    async progress() {
      const goal = (await count()) + 2 * CONTENDERS;
      await until('increments', WAIT_MS_MAX, async () => (await count()) >= goal);
    },
    async check() {
      const reports = await Promise.all(contenders.map((each) => order<{ increments: number }>(each, 'stop')));
      for (const { increments } of reports) expect(increments).toBeGreaterThan(0);
      expect(await count()).toBe(reports.reduce((sum, { increments }) => sum + increments, 0));
    },
  };
}
