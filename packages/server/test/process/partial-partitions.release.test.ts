/**
 * Real servers of which some still reach each other: the three partial partitions that stall other protocols (Ng,
 * Haridi and Carbone, "Omni-Paxos", EuroSys 2023, section 2), and writes go on in each before it heals.
 */
import { it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { behindLinks, Links } from '@kvorum/test-support/servers/links';
import { Load } from '@kvorum/test-support/servers/load';

const WORKERS = 10;
const OPERATIONS = 20;

type Shape = (
  links: Links,
  cluster: { readonly leader: number; readonly hub: number; readonly others: readonly number[] },
) => void;

const shapes: Readonly<Record<string, Shape>> = {
  'quorum loss: only the links of one node other than the leader are left': (links, { leader, others }) => {
    for (const a of [leader, ...others]) for (const b of others) if (a !== b) links.cut(a, b);
  },
  'constrained election: the leader is cut off, and the others reach only one with an older log': (
    links,
    { leader, others },
  ) => {
    links.isolate(leader);
    for (const a of others) for (const b of others) if (a !== b) links.cut(a, b);
  },
  'chained: a line with the leader at its end': (links, { leader, hub, others }) => {
    const line = [leader, hub, ...others];
    for (const a of line.keys()) {
      for (const b of line.keys()) if (Math.abs(a - b) > 1) links.cut(line[a] as number, line[b] as number);
    }
  },
};

/** Among three servers, quorum loss and the chain cut the same link. */
const cases = Object.keys(shapes).flatMap((shape) =>
  (shape.startsWith('quorum loss') ? [5] : [3, 5]).map((nodes) => [nodes, shape] as const),
);

it.each(cases)('writes continue among %i servers under %s', async (nodes, shape) => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, nodes, {
    partitions: 1,
    flags: behindLinks,
    formation: ['--replication', `${nodes}`],
  });
  const links = await Links.between(cluster);
  cluster.startAll();
  await cluster.healthy();
  const client = cluster.client();
  const load = await Load.onEveryGroup(bench, client, WORKERS, 'partial');
  await load.progressOfEach(OPERATIONS);
  const leader = cluster.nodes.indexOf(await cluster.leaderOf(1));
  const [hub = 0, ...others] = [...cluster.nodes.keys()].filter((place) => place !== leader);
  if (shape.startsWith('constrained')) {
    links.cut(hub, leader);
    await load.progressOfEach(OPERATIONS);
  }
  (shapes[shape] as Shape)(links, { leader, hub, others });
  await load.progressOfEach(OPERATIONS);
  links.heal();
  await cluster.healthy();
  await load.progressOfEach(OPERATIONS);
  await load.check(client);
  await cluster.caughtUp();
});
