/** The versions in a cluster, and the next step of an upgrade. Pure functions. */
import type { Layout } from '@kvorum/common';
import { clusterVersionOf, nodeName } from '@kvorum/common';
import type { OutsiderStatus } from '@kvorum/common/internal';
import { nodeNames } from '@kvorum/common/internal';
import type { NodeAnswer } from './node-answer.ts';

/** @internal */
export interface VersionView {
  readonly clusterVersion: number;
  /** The release of each node that answers, by node name. */
  readonly releases: Readonly<Record<string, string>>;
  /** `ready`: every member answers and supports the same higher cluster version. `in-progress`: some do not. */
  readonly upgrade: 'none' | 'in-progress' | 'ready';
}

export function viewVersions(layout: Layout, answers: readonly NodeAnswer[]): VersionView {
  const statuses = answers.flatMap(({ status }) => status ?? []);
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

export function outdatedSpareText({ address }: OutsiderStatus): string {
  return `the spare at ${address} runs an older release, which a finalized cluster cannot use; start the new release there`;
}

export function unfinishedUpgradeText({ upgrade }: VersionView, answers: readonly NodeAnswer[]): string | undefined {
  if (upgrade === 'none') return undefined;
  const finalize = 'run "kvorum cluster finalize"';
  if (upgrade === 'ready')
    return `an upgrade is unfinished: every member runs the new release; ${finalize}, which rules out a rollback`;
  const versionOf = ({ status }: NodeAnswer): number => status?.clusterVersionMax ?? 0;
  const newest = Math.max(...answers.map(versionOf));
  const others = answers.filter((answer) => versionOf(answer) < newest).map(({ id }) => id);
  return `an upgrade is unfinished; start the new release on ${nodeNames(others)}, then ${finalize}`;
}
