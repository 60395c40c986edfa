/** The rows of `status` about versions. */
import type { VersionView } from '@kvorum/client/internal';

const nextStep: Record<VersionView['upgrade'], string> = {
  none: '',
  'in-progress': '; upgrade in progress',
  ready: '; run "kvorum cluster finalize" to finish the upgrade',
};

export function versionRows({ clusterVersion, releases, upgrade }: VersionView): string[][] {
  const nodesOf = (release: string): string[] => Object.keys(releases).filter((node) => releases[node] === release);
  const running = [...new Set(Object.values(releases))].map((release) => `${release} on ${nodesOf(release).join(' ')}`);
  return [
    ['release', running.join(', ') || 'unknown'],
    ['version', `cluster version ${clusterVersion}${nextStep[upgrade]}`],
  ];
}
