/**
 * The versions in a cluster, and the next step of an upgrade.
 */
import type { Layout } from '@kvorum/common';
import { clusterVersionOf, nodeName } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/client';

export interface VersionView {
  readonly clusterVersion: number;
  /** The release of each node that answers, by node name. */
  readonly releases: Readonly<Record<string, string>>;
  /** `ready`: every member answers and supports a higher cluster version. `in-progress`: only some do. */
  readonly upgrade: 'none' | 'in-progress' | 'ready';
}

/** A node that reports no versions runs this release. */
const UNVERSIONED = { release: '0.1.0', clusterVersion: 1 };

/** `statuses` are those of the members that answer. */
export function viewVersions(layout: Layout, statuses: readonly NodeStatus[]): VersionView {
  // The client's cached layout may be older than the nodes'.
  const clusterVersion = Math.max(
    clusterVersionOf(layout),
    ...statuses.flatMap((status) => status.clusterVersion ?? []),
  );
  const releases = Object.fromEntries(
    statuses.map(({ node, release }) => [nodeName(node), release ?? UNVERSIONED.release]),
  );
  const upgraded = statuses.filter(
    ({ clusterVersionMax = UNVERSIONED.clusterVersion }) => clusterVersionMax > clusterVersion,
  );
  if (upgraded.length === 0) return { clusterVersion, releases, upgrade: 'none' };
  return { clusterVersion, releases, upgrade: upgraded.length === layout.nodes.length ? 'ready' : 'in-progress' };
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
