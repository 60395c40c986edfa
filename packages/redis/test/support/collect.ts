/** Runs the collector of pages when a test decides. */
import type { Client } from '@kvorum/client';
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
  return () => revisions.refresh(0).then(() => collector.pass(cluster.groups));
}
