/** `/ui/api/cluster` on real servers. */
import { expect, test } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { bearer } from '@kvorum/test-support/servers/security-directory';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import type { ClusterView } from '../../src/index.ts';

const PATH = '/ui/api/cluster';

function viewWhere(server: ServerProcess, sentence: RegExp): Promise<ClusterView> {
  return until(`a view that says ${sentence}`, WAIT_MS_MAX, async () => {
    const view = (await (await server.http(PATH)).json()) as ClusterView;
    return sentence.test(view.health.sentence) && view;
  });
}

test('the view follows a cluster from bootstrap to the loss of its quorum', async () => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 3);
  const first = cluster.start(0);
  await viewWhere(first, /forming, with 1 of 3 nodes/);
  const redirected = await fetch(`http://${cluster.node(0).endpoint}/`, { headers: { accept: 'text/html' } });
  expect(new URL(redirected.url).pathname).toBe('/ui/');
  expect(await redirected.text()).toContain('<title>');

  const [second, third] = [cluster.start(1), cluster.start(2)];
  await cluster.healthy();
  const spare = bench.start('-p', '0', '--data-dir', bench.directory('spare'), '-s', cluster.node(0).endpoint);
  expect((await viewWhere(spare, /^All 3 nodes are up/)).seenFrom).toMatchObject({ id: 0, state: 'spare' });
  const { nodes, seenFrom } = await viewWhere(first, /^All 3 nodes are up/);
  expect(seenFrom).toMatchObject({ id: 1, state: 'member' });
  for (const { report } of nodes) {
    expect(report?.vitals?.diskTotalBytes).toBeGreaterThan(0);
    expect(report?.vitals?.fsyncs).not.toEqual([]);
  }

  const { node: killed } = await second.status();
  await second.end('SIGKILL');
  const { events } = await viewWhere(first, new RegExp(`^n${killed} does not answer, but all`));
  expect(events).toContainEqual(expect.objectContaining({ type: 'election', leader: 1 }));

  third.signal('SIGSTOP');
  const alone = await viewWhere(first, /^The cluster has no quorum: n2 and n3 do not answer\.$/);
  expect(alone.nodes.find(({ id }) => id === killed)?.silence?.reason).toMatch(/refused/);
  third.signal('SIGCONT');
  await viewWhere(first, /does not answer, but all/);
});

test('a secured node without a quorum serves the page to anyone, and the view to a monitor', async () => {
  const cluster = await Cluster.form(testBench(), 3, { partitions: 3, mode: 'secured' });
  const { port } = cluster.address(0);
  const monitor = bearer(await cluster.node(0).createToken('viewer', 'monitor'));
  const says = (text: string) =>
    until(`a view that says "${text}"`, WAIT_MS_MAX, async () =>
      (await cluster.security.https(port, PATH, monitor)).body.includes(text),
    );
  await says('All 3 nodes are up');
  for (const place of [1, 2]) await cluster.node(place).kill();
  await says('The cluster has no quorum');
  expect((await cluster.security.https(port, PATH)).status).toBe(401);
  expect((await cluster.security.https(port, '/ui/')).status).toBe(200);
});
