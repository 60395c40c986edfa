import type { StopVerdict } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { expect, it, vi } from 'vitest';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { runCanStop } from '../src/cluster/can-stop-command.ts';
import { runClusterCommand } from '../src/cluster/run-command.ts';
import { Output } from '../src/output/output.ts';

const { cluster } = useCluster();

const yes: StopVerdict = { canStop: true, nodes: [3], blockers: [] };
const no: StopVerdict = { canStop: false, nodes: [3], blockers: [{ groups: [0, 1], reason: 'n2 does not answer' }] };

async function run(answers: readonly (StopVerdict | KvorumError)[], { wait = false, json = false } = {}) {
  const client = await cluster().connect();
  const canStop = vi.spyOn(client.cluster, 'canStop');
  for (const answer of answers) {
    if (answer instanceof KvorumError) canStop.mockRejectedValueOnce(answer);
    else canStop.mockResolvedValueOnce(answer);
  }
  const streams = new Streams();
  const output = new Output(streams.output, streams.error, {});
  const context = {
    client,
    isJson: json,
    timeoutMs: 1000,
    input: streams.input,
    output,
    signal: new AbortController().signal,
  };
  const status = await runClusterCommand(context, (each) => runCanStop(each, 'n3', wait));
  return { status, out: streams.out, err: streams.err };
}

it('exits with 0 if the node can stop, and otherwise with 3 and the blockers', async () => {
  expect(await run([yes])).toMatchObject({ status: 0, out: 'OK every group keeps a caught-up majority without n3\n' });
  const refused = await run([no]);
  expect(refused.status).toBe(3);
  expect(refused.out).toContain('groups 0 1: n2 does not answer');
  expect(JSON.parse((await run([no], { json: true })).out)).toEqual({ command: 'can-stop', ...no });
});

it('--wait retries after refusals and outages, and prints each new reason once', { tags: 'release' }, async () => {
  const { status, err } = await run([new KvorumError('unavailable', 'no server answers'), no, no, yes], { wait: true });
  expect([status, err]).toEqual([0, 'waiting: no server answers\nwaiting: groups 0 1: n2 does not answer\n']);
});

it('--wait does not wait for a node that does not exist', async () => {
  expect((await run([new KvorumError('bad-request', 'no such node')], { wait: true })).status).toBe(1);
});
