/** Runs deploy/kubernetes/rollout.sh against a kubectl that replays what a test has scripted. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { testBench } from '@kvorum/test-support/servers/bench';
import { isPosix } from '@kvorum/test-support/servers/platform';

const deployed = (name: string) => fileURLToPath(new URL(`../../../../deploy/kubernetes/${name}`, import.meta.url));

/** Each listing of the pods is a step. kubectl fails once the steps are used up, which ends the script. */
const KUBECTL = `#!/bin/sh
case "$3 $4" in
  "get statefulset") echo 2,2,3,new ;;
  "get pods") echo $(($(cat step) + 1)) >step; cat "pods-$(cat step)" ;;
  "delete pod") echo "$(cat step):$5" >>deleted ;;
  exec*) grep -q "\${13%%.*}" "stoppable-$(cat step)" || { echo NO; exit 3; } ;;
esac`;

const POD = {
  old: 'old,,2030-01-01,true',
  down: 'old,,,false',
  terminating: 'old,2030-01-01,2030-01-01,true',
  starting: 'new,,2030-01-01,false',
  new: 'new,,2030-01-01,true',
};

/** The states of the pods, and the ordinals for which can-stop succeeds. */
type Step = [pods: (keyof typeof POD)[], stoppable: number[]];

function rollOut(...steps: Step[]) {
  const cwd = testBench().directory('rollout');
  mkdirSync(cwd);
  const write = (name: string, text: string) => writeFileSync(path.join(cwd, name), text, { mode: 0o700 });
  for (const [name, text] of Object.entries({ kubectl: KUBECTL, sleep: '#!/bin/sh', step: '0', deleted: '' }))
    write(name, text);
  for (const [at, [pods, stoppable]] of steps.entries()) {
    write(`pods-${at + 1}`, pods.map((pod, ordinal) => `kvorum-${ordinal},${POD[pod]}\n`).join(''));
    write(`stoppable-${at + 1}`, stoppable.map((ordinal) => `kvorum-${ordinal}\n`).join(''));
  }
  const env = { PATH: `${cwd}${path.delimiter}${process.env['PATH']}` };
  const { status } = spawnSync(deployed('rollout.sh'), ['shop'], { cwd, env, timeout: 20_000 });
  return { isDone: status === 0, deleted: readFileSync(path.join(cwd, 'deleted'), 'utf8').split('\n').filter(Boolean) };
}

test('the controller deletes no pod by itself, and the Service leads only to serving pods', () => {
  expect(parse(readFileSync(deployed('statefulset.yaml'), 'utf8'))).toMatchObject({
    spec: {
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: 'OnDelete', rollingUpdate: null },
      template: { spec: { containers: [{ readinessProbe: { httpGet: { path: '/servingz' } } }] } },
    },
  });
});

describe.runIf(isPosix)('rollout.sh', () => {
  const all = [0, 1, 2];

  test('replaces one pod at a time, and ends when the last one has caught up', () => {
    const steps: Step[] = [
      [['old', 'old', 'old'], all],
      [['old', 'old', 'terminating'], all],
      [['old', 'old'], all],
      [['old', 'old', 'starting'], all],
      [['old', 'old', 'new'], [2]],
      [['old', 'old', 'new'], all],
      [['old', 'new', 'new'], all],
      [['new', 'new', 'new'], [0]],
    ];
    const deleted = ['1:kvorum-2', '6:kvorum-1', '7:kvorum-0'];
    expect(rollOut(...steps)).toEqual({ isDone: false, deleted });
    expect(rollOut(...steps, [['new', 'new', 'new'], all])).toEqual({ isDone: true, deleted });
  });

  test('starts with the pod that is down or unresponsive', () => {
    expect(rollOut([['down', 'old', 'old'], []]).deleted).toEqual(['1:kvorum-0']);
    expect(rollOut([['old', 'old', 'old'], [0]]).deleted).toEqual(['1:kvorum-0']);
  });

  test('replaces pods that do not run, although there is no quorum', () => {
    const { deleted } = rollOut([['down', 'down', 'old'], []], [['down', 'starting', 'old'], []]);
    expect(deleted).toEqual(['1:kvorum-1', '2:kvorum-0']);
  });
});
