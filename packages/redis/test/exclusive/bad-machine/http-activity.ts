/** Puts over HTTP, through HAProxy with the configuration of the manual. */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { ADMIN_ENV } from '@kvorum/test-support/servers/private-network';
import type { Activity } from './activity.ts';
import { assertStored } from './library-activities.ts';
import type { Site } from './machine.ts';

const MANUAL = new URL('../../../../../docs/operations/network.md', import.meta.url);
const PROXY = 'http://127.0.0.1:8080';
const TIMEOUT_MS = 2000;

export async function http({ bench, victim, others }: Site): Promise<Activity> {
  const machines = [victim, ...others];
  const example = /```haproxy\n([^`]+)/.exec(readFileSync(MANUAL, 'utf8'))?.[1] ?? '';
  const configuration = example.replace(/10\.0\.0\.(\d):45678/g, (_, n) => machines[n - 1].endpoint);
  const file = bench.directory('haproxy.cfg');
  writeFileSync(file, configuration);
  spawn('haproxy', ['-db', '-f', file], { env: ADMIN_ENV, stdio: ['ignore', 'ignore', 'inherit'] });
  await until('proxy', WAIT_MS_MAX, async () => (await fetch(`${PROXY}/servingz`)).ok);

  const acknowledged: string[] = [];
  return {
    async step(attempt) {
      const key = `http/${attempt}`;
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      const response = await fetch(`${PROXY}/v1/kv/${key}`, { method: 'PUT', body: key, signal });
      const text = await response.text();
      if (!response.ok) throw new Error(`${response.status} ${text}`);
      acknowledged.push(key);
    },
    check: async () => assertStored(await victim.connect(), acknowledged),
  };
}
