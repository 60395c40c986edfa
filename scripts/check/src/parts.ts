/**
 * The parts of the release check. Invariant: every test file belongs to exactly one part, the first whose pattern
 * matches it.
 */
import type { Package } from './programs.ts';
import type { Step } from './step.ts';

export interface Part extends Step {
  readonly summary: string;
  readonly needs: readonly Package[];
}

interface TestPart extends Omit<Part, 'script'> {
  readonly pattern: RegExp;
  /** The number of shards, numbered from 1, among which the part's files are dealt out. */
  readonly shards?: number;
}

const TEST_PARTS: readonly TestPart[] = [
  { name: 'upgrade', summary: 'clusters and clients of every release', pattern: /\/test\/upgrade\//, needs: [] },
  { name: 'install', summary: 'every way of installing', pattern: /\/test\/install\//, needs: ['chromium'] },
  {
    name: 'bad-machine',
    summary: 'each fault of one machine, against what users do',
    pattern: /\/bad-machine\.release\./,
    needs: ['gcc', 'libc6-dev', 'haproxy', 'iproute2', 'nftables'],
  },
  {
    name: 'redis',
    summary: 'the Redis port on real servers, with its libraries',
    pattern: /^packages\/redis\/test\/(?:process|exclusive)\//,
    needs: ['openssl', 'redis-server', 'redis-tools', 'python3-redis', 'python3-celery', 'ruby-sidekiq', 'haproxy'],
  },
  {
    name: 'servers',
    summary: 'real servers: faults, disks, proxies and security',
    pattern: /^packages\/server\/test\/(?:process|exclusive)\//,
    needs: ['strace', 'curl', 'openssl', 'gcc', 'libc6-dev', 'prometheus', 'nginx', 'haproxy'],
    shards: 2,
  },
  {
    name: 'programs',
    summary: 'the other programs as processes, the dashboard and the released data',
    pattern: /\/test\/(?:process|exclusive)\//,
    needs: ['chromium', 'busybox', 'curl', 'python3', 'etcd-server', 'etcd-client', 'age', 'seaweedfs'],
  },
  {
    name: 'simulator',
    summary: 'every scenario and crash point, the lab and its pages',
    pattern: /^simulations\//,
    needs: ['chromium'],
  },
  {
    name: 'packages',
    summary: 'the other tests, with all seeds',
    pattern: /./,
    needs: ['chromium', 'busybox', 'prometheus'],
  },
];

const OTHER_PARTS: readonly Part[] = [
  {
    name: 'compatibility',
    summary: "the last release's tests of public interfaces, against this build",
    script: ['check:compatibility'],
    needs: ['openssl', 'redis-server', 'etcd-server', 'etcd-client'],
  },
  { name: 'coverage', summary: 'seeds until every rare branch was reached', script: ['simulate:coverage'], needs: [] },
  { name: 'mutants', summary: 'the mutants that need no long search', script: ['mutants'], needs: [] },
];

/** Assigns the test files to the parts. `files` are the paths of all test files from the root, with forward slashes. */
export function partsOf(files: readonly string[]): Part[] {
  const ofTests = TEST_PARTS.flatMap((part) => {
    const { name, summary, needs, shards = 1 } = part;
    const own = files.filter((file) => TEST_PARTS.find(({ pattern }) => pattern.test(file)) === part).sort();
    return Array.from({ length: shards }, (_, shard): Part => ({
      name: shards === 1 ? name : `${name}-${shard + 1}`,
      summary,
      needs,
      script: ['test', ...own.filter((_, index) => index % shards === shard)],
      env: { TIER: 'release' },
    }));
  });
  return [...ofTests, ...OTHER_PARTS];
}
