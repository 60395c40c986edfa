/**
 * The versions in a cluster, and the next step of an upgrade.
 */
import type { ClusterView } from '@kvorum/client/internal';
import { clusterVersionOf, nodeName } from '@kvorum/common';

export interface VersionView {
  readonly clusterVersion: number;
  /** The release of each node that answers, by node name. */
  readonly releases: Readonly<Record<string, string>>;
  /** `ready`: every member answers and supports the same higher cluster version. `in-progress`: some do not. */
  readonly upgrade: 'none' | 'in-progress' | 'ready';
}

export function viewVersions({ layout, nodes }: ClusterView): VersionView {
  const statuses = nodes.flatMap(({ status }) => status ?? []);
  // The client's cached layout may be older than the nodes'.
  const clusterVersion = Math.max(
    clusterVersionOf(layout),
    ...statuses.flatMap((status) => status.clusterVersion ?? []),
  );
  const releases = Object.fromEntries(statuses.map(({ node, release }) => [nodeName(node), release ?? 'unknown']));
  const upgraded = statuses.filter(({ clusterVersionMax = 0 }) => clusterVersionMax > clusterVersion);
  if (upgraded.length === 0) return { clusterVersion, releases, upgrade: 'none' };
  const isAlike = new Set(upgraded.map(({ clusterVersionMax }) => clusterVersionMax)).size === 1;
  return {
    clusterVersion,
    releases,
    upgrade: isAlike && upgraded.length === layout.nodes.length ? 'ready' : 'in-progress',
  };
}

const nextStep: Record<VersionView['upgrade'], string> = {
  none: '',
  'in-progress': '; upgrade in progress',
  ready: '; run "kvorum cluster finalize" to finish the upgrade',
};

/** The rows of `status` about versions. */
export function versionRows({ clusterVersion, releases, upgrade }: VersionView): string[][] {
  const nodesOf = (release: string): string[] => Object.keys(releases).filter((node) => releases[node] === release);
  const running = [...new Set(Object.values(releases))].map((release) => `${release} on ${nodesOf(release).join(' ')}`);
  return [
    ['release', running.join(', ') || 'unknown'],
    ['version', `cluster version ${clusterVersion}${nextStep[upgrade]}`],
  ];
}
