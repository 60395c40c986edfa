/** Runs the collector of pages when a test decides. */
import type { Client } from '@kvorum/client';
import { expect } from 'vitest';
import { CollectorChoice } from '../../src/services/page-collection/collector-choice.ts';
import { OwnCluster } from '../../src/services/cluster/own-cluster.ts';
import type { CandidateSource } from '../../src/services/page-collection/page-collector.ts';
import { PageCollector } from '../../src/services/page-collection/page-collector.ts';
import { Revisions } from '../../src/services/cluster/revisions.ts';

/** Returns a function that runs one full pass, and returns the number of collections in use. */
export function fullPassOf(client: Client, Source: new (cluster: OwnCluster, revisions: Revisions) => CandidateSource) {
  const cluster = new OwnCluster({ layout: () => client.layout, connect: () => client });
  const revisions = new Revisions(cluster);
  const collector = new PageCollector(new Source(cluster, revisions), {
    cluster,
    revisions,
    choice: new CollectorChoice(cluster),
    onError: (error) => {
      throw error;
    },
  });
  return async () => {
    // A pass leaves a partition for later unless a replica that is caught up has reported the limits of its history.
    await expect.poll(() => groupsWithoutReport(cluster), { interval: 10 }).toEqual([]);
    await revisions.refresh(Infinity);
    return collector.pass(cluster.groups);
  };
}

/** Renews the members' statuses. A replica is not caught up right after its start, or after a pause of the process. */
async function groupsWithoutReport(cluster: OwnCluster) {
  const statuses = await Promise.all(cluster.layout!.nodes.map((node) => cluster.statusOf(node, 0)));
  const current = statuses.flatMap(({ groups = [] }) => groups).filter(({ caughtUp }) => caughtUp);
  return cluster.groups.filter((id) => !current.some(({ group }) => group === id));
}
