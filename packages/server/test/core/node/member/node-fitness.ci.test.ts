/** What /healthz and /servingz learn from the core, on whole nodes in memory. */
import { defaultTimings } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { at, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import type { Check } from '../../../../src/adapters/http/probes.ts';
import { catchUpCheck, servingChecks } from '../../../../src/adapters/http/probes.ts';
import type { ProcessMetrics } from '../../../../src/adapters/process/process-metrics.ts';
import { CatchUp } from '../../../../src/core/node/member/catch-up.ts';
import { nodeProbes } from '../../../../src/wiring/node-probes.ts';

function setUp(size = 3) {
  const cluster = MemoryCluster.form(size, { partitions: size });
  const view = (port: number) => cluster.server(port).node.report();
  const isCaughtUp = (port: number) => view(port).groups.every(({ caughtUp }) => caughtUp);
  const notServing = (port: number) => servingChecks(view(port)).flatMap(({ trouble }) => trouble ?? []);
  /** Appends an entry to the log of group 1. */
  const write = () => cluster.send(1, { type: 'group', forward: true, request: { type: 'open-session', group: 1 } });
  const hangDisk = (port: number) => void (cluster.server(port).logStorage.commits.later = undefined);
  const mendDisk = (port: number) => {
    const { commits } = cluster.server(port).logStorage;
    commits.finishAll();
    commits.later = (finish) => cluster.clock.defer(finish);
  };
  cluster.until(() => cluster.ids.every(isCaughtUp));
  return { cluster, view, isCaughtUp, notServing, write, hangDisk, mendDisk };
}

it('a restarted node that sees its leaders is not caught up until it has their entries', () => {
  const { cluster, view, isCaughtUp, notServing, write, hangDisk, mendDisk } = setUp();
  cluster.kill(3);
  cluster.run(1000);
  write()();
  const server = cluster.start(3);
  hangDisk(3);
  cluster.until(() => server.node.healthy);
  for (let round = 0; round < 20; round += 1) {
    expect(catchUpCheck(view(3).groups).trouble).toMatch(/has not caught up in groups? (0, )?1/);
    cluster.run(100);
  }
  expect(notServing(3)).toEqual(['the node is still catching up after its start']);
  server.isFull = true;
  expect(notServing(3)).toEqual([]);
  server.isFull = false;
  mendDisk(3);
  cluster.until(() => isCaughtUp(3));
  expect(notServing(3)).toEqual([]);
});

it('a new node fails its serving and health probes until its first moves end, and serves during later ones', () => {
  const cluster = MemoryCluster.form(3);
  const { node, logStorage } = cluster.startSpare(4);
  const probes = nodeProbes({ node }, {} as ProcessMetrics, defaultTimings, () => false);
  const failed = (checks: readonly Check[]) => checks.flatMap(({ name, trouble }) => (trouble ? name : []));
  logStorage.commits.later = undefined;
  cluster.request(1, { type: 'add', addresses: [at(4)] });
  cluster.until(() => node.state === 'member');
  expect(failed(probes.health())).toEqual(['moves']);
  cluster.run(1000);
  expect([probes.readiness(), probes.serving(), probes.health()].map(failed)).toEqual([[], ['moves'], ['moves']]);
  logStorage.commits.finishAll();
  logStorage.commits.later = (finish) => cluster.clock.defer(finish);
  cluster.settle();
  cluster.until(() => failed([...probes.serving(), ...probes.health()]).length === 0);

  cluster.request(1, { type: 'drain', nodes: [3] });
  cluster.until(() => {
    expect(failed(probes.serving())).toEqual([]);
    return !cluster.ids.includes(3);
  });
});

it('every node stays caught up under steady load, and when the load ends', () => {
  const { cluster, isCaughtUp, write } = setUp();
  for (let step = 0; step < 1000; step += 1) {
    if (step < 600) write();
    cluster.run(10);
    expect(cluster.ids.filter((port) => !isCaughtUp(port))).toEqual([]);
  }
});

it('a node that falls behind is no longer caught up, but keeps serving', () => {
  const { cluster, isCaughtUp, notServing, write, hangDisk } = setUp();
  const leader = cluster.server(1).node.group(1)?.leader;
  const follower = leader === 3 ? 2 : 3;
  hangDisk(follower);
  write()();
  cluster.run(5000);
  expect([isCaughtUp(follower), notServing(follower)]).toEqual([false, []]);
});

it('a node stops serving when it is cut off, but not for a few missed heartbeats', () => {
  const { cluster, isCaughtUp, notServing } = setUp();
  cluster.isolate(3);
  cluster.run(1000);
  expect(notServing(3)).toEqual([]);
  cluster.run(2000);
  expect([1, 2, 3].map(notServing)).toEqual([[], [], ['the node reaches no quorum']]);
  expect(isCaughtUp(3)).toBe(false);
  cluster.isolate(3, false);
  cluster.until(() => isCaughtUp(3) && notServing(3).length === 0);
});

it('the loss of one group takes no node out of service, even across a restart', () => {
  const { cluster, notServing } = setUp(5);
  const [survivor = 0, ...lost] = cluster.layout.groups[1]?.members ?? [];
  cluster.kill(survivor, ...lost);
  cluster.start(survivor);
  cluster.run(5000);
  expect(cluster.ids.filter((port) => !lost.includes(port)).flatMap(notServing)).toEqual([]);
});

describe('CatchUp', () => {
  /** The verdicts for a replica that applies what the leader had decided `lagOf(round)` rounds earlier. */
  function verdicts(lagOf: (round: number) => number): boolean[] {
    const catchUp = new CatchUp();
    return Array.from({ length: 200 }, (_, round) => {
      catchUp.onRound(1000 + round, 1000 + round - lagOf(round));
      return catchUp.isCaughtUp;
    });
  }

  it('never reports a replica as caught up while it stays 20 rounds behind', () => {
    expect(verdicts(() => 20)).not.toContain(true);
  });

  it('keeps reporting a replica as caught up while its lag varies between 3 and 23 rounds', () => {
    expect(verdicts((round) => 3 + Math.abs((round % 40) - 20)).slice(40)).not.toContain(false);
  });
});
