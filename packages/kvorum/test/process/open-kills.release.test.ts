/** Kills the opener, its server or both at each step of `open`. The files in the directory show the step. */
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { pairsOf } from '@kvorum/test-support/sample';
import { testBench } from '@kvorum/test-support/servers/bench';
import { pause } from '@kvorum/test-support/servers/deadline';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { eventually, missingIn, Opener, serversIn } from './support/openers.ts';

type IsReached = (directory: string, opener: Opener) => boolean;

const has = (name: string) => (directory: string) => existsSync(path.join(directory, name));
const printed = (line: string) => (_directory: string, opener: Opener) => opener.lines.includes(line);

const steps: Record<string, IsReached> = {
  'the process starts': (directory) => serversIn(directory).length > 0,
  'the directory is made': has('.'),
  'the lock is taken': has('LOCK'),
  'the format is written': has('FORMAT'),
  'the records are made': has('records'),
  'the state is made': has('state'),
  'the cluster forms': has('PORTS'),
  'the client connects': printed('open'),
  'the client writes': printed('key5'),
  'the client closes': printed('closing'),
};
const warmSteps = ['the process starts', 'the lock is taken', 'the client writes', 'the client closes'];
const cases = [
  ...Object.keys(steps).map((step) => ({ step, start: 'first' })),
  ...warmSteps.map((step) => ({ step, start: 'second' })),
];

/** Looks more often than `eventually`, because some steps last a few milliseconds. */
async function reach(step: string, opener: Opener, directory: () => string | undefined): Promise<void> {
  if (step === 'the client closes') {
    await opener.progress();
    void opener.close();
  }
  const isReached = (found = directory()) => found !== undefined && steps[step]?.(found, opener);
  while (!isReached() && opener.child.exitCode === null) await pause(1);
}

function killServers(directory: string): void {
  for (const pid of serversIn(directory)) {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // It has just ended by itself.
    }
  }
}

describe.runIf(isLinux)('killing', () => {
  const kills = pairsOf(cases, ['the opener', 'the server', 'both']).map(([each, victim]) => ({ ...each, victim }));

  test.each(kills)('$victim at the $start start, when $step, loses no write and leaves no process', async (kill) => {
    const { victim, start, step } = kill;
    const bench = testBench();
    const directory = bench.directory('data');
    const earlier = start === 'second' ? new Opener(bench, 'earlier', directory) : undefined;
    await earlier?.close();

    const opener = new Opener(bench, 'key', directory);
    await reach(step, opener, () => directory);
    if (victim !== 'the server') opener.child.kill('SIGKILL');
    if (victim !== 'the opener') killServers(directory);
    if (victim === 'the server') {
      if (step !== 'the client closes') await opener.progress();
      expect(await opener.close()).toEqual({ status: 0, errors: '' });
    }
    await opener.ended;

    await eventually('end of the server', () => serversIn(directory).length === 0);
    expect(await missingIn(directory, [...opener.acknowledged, ...(earlier?.acknowledged ?? [])])).toEqual([]);
    expect(serversIn(directory)).toEqual([]);
  });
});

describe.runIf(isLinux)('with a temporary directory, killing', () => {
  test.each(pairsOf(['the opener', 'the server'], Object.keys(steps)))(
    '%s when %s leaves nothing',
    async (victim, step) => {
      const bench = testBench();
      const temporary = bench.directory('tmp');
      mkdirSync(temporary);
      const opener = new Opener(bench, 'key', undefined, { env: { ...process.env, TMPDIR: temporary } });
      const made = () => readdirSync(temporary).map((name) => path.join(temporary, name))[0];
      await reach(step, opener, step === 'the process starts' ? () => temporary : made);
      if (victim === 'the opener') await opener.kill();
      else {
        killServers(temporary);
        expect(await opener.close()).toEqual({ status: 0, errors: '' });
      }

      await eventually('end of the server', () => serversIn(temporary).length === 0);
      expect(readdirSync(temporary)).toEqual([]);
    },
  );
});
