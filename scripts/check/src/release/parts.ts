/**
 * The parts of the release check. A part consists of _checks_, each of which passes or fails on its own: a test file,
 * named by its path, or an npm script, named like its part.
 *
 * Invariant: every test file belongs to exactly one part, the first whose pattern matches it.
 */
import type { Package } from '../programs.ts';
import type { Step } from '../step.ts';
import { MANUAL_TESTS } from './inputs.ts';

/**
 * The parts of a lane run one after another.
 *
 * - `deadlines` runs first, because other servers would starve its own.
 * - `main` follows. It has most tests of real servers.
 * - `installs` runs beside `main`. It runs one file at a time, and often waits for downloads.
 * - `background` only computes. It runs from the start at a lower priority, and so takes the processors' idle time.
 */
export type Lane = 'deadlines' | 'main' | 'installs' | 'background';

export interface Part {
  readonly name: string;
  readonly summary: string;
  readonly lane: Lane;
  /** release-check.test.ts looks for programs that a part's tests start and that are missing here. */
  readonly needs: readonly Package[];
  /** The npm script of a part without test files. */
  readonly script?: Step['script'];
  readonly checks: readonly string[];
}

type Definition = Omit<Part, 'checks'> & { readonly pattern?: RegExp };

const DEFINITIONS: readonly Definition[] = [
  {
    name: 'windows',
    summary: 'Node.js for Windows under Wine, with a kill and a restart',
    lane: 'installs',
    pattern: /\/test\/install\/windows\./,
    needs: ['wine'],
  },
  {
    name: 'platforms',
    summary: 'package managers, bundlers, Next.js, PM2 and a single executable',
    lane: 'installs',
    pattern: /\/test\/install\/platforms\//,
    needs: [],
  },
  {
    name: 'install',
    summary: 'every way of installing, and the site',
    lane: 'installs',
    pattern: /\/test\/install\//,
    needs: ['chromium'],
  },
  {
    name: 'manual',
    summary: 'the manual and the examples',
    lane: 'main',
    pattern: MANUAL_TESTS,
    needs: ['chromium', 'curl', 'python3', 'prometheus'],
  },
  {
    name: 'upgrade',
    summary: 'clusters and clients of the last two releases',
    lane: 'main',
    pattern: /\/test\/upgrade\//,
    needs: [],
  },
  {
    name: 'redis',
    summary: 'the Redis port on real servers, with its libraries',
    lane: 'main',
    pattern: /^packages\/redis\/test\/process\//,
    needs: ['openssl', 'redis-server', 'redis-tools', 'python3-redis', 'python3-celery', 'ruby-sidekiq'],
  },
  {
    name: 'servers',
    summary: 'real servers: faults, disks, proxies and security',
    lane: 'main',
    pattern: /^packages\/server\/test\/process\//,
    needs: ['strace', 'curl', 'openssl', 'gcc', 'libc6-dev', 'prometheus', 'nginx', 'haproxy'],
  },
  {
    name: 'programs',
    summary: 'the other programs as processes, and the web pages',
    lane: 'main',
    pattern: /\/test\/process\/|^simulations\/test\/(?:playground|report)\//,
    needs: ['chromium', 'busybox', 'curl', 'python3', 'etcd-server', 'etcd-client', 'age', 'seaweedfs', 'iproute2'],
  },
  {
    name: 'bad-machine',
    summary: 'each fault of one machine, against what users do',
    lane: 'deadlines',
    pattern: /\/bad-machine\.release\./,
    needs: ['gcc', 'libc6-dev', 'haproxy', 'iproute2', 'nftables', 'strace'],
  },
  {
    name: 'exclusive',
    summary: 'failovers with deadlines, local clusters and the released data',
    lane: 'deadlines',
    pattern: /\/test\/exclusive\//,
    needs: [
      'chromium',
      'openssl',
      'redis-server',
      'redis-tools',
      'python3-redis',
      'ruby-sidekiq',
      'haproxy',
      'nginx',
      'strace',
    ],
  },
  // This part leads its lane because its runs have a time limit, and the lane `deadlines` leaves the most idle time.
  {
    name: 'mutants',
    summary: 'a rotating sample of the mutants',
    lane: 'background',
    script: ['mutants', '--sample'],
    needs: [],
  },
  {
    name: 'cores',
    summary: 'the deterministic cores, and the clients on virtual time',
    lane: 'background',
    pattern: /^packages\/(?:(?:common|consensus)\/test\/|server\/test\/core\/|.*(?:-chaos|\/idle-requests)\.)/,
    needs: [],
  },
  {
    name: 'simulator',
    summary: 'the scenarios, and samples of the crash points and the lab',
    lane: 'background',
    pattern: /^simulations\//,
    needs: [],
  },
  {
    name: 'packages',
    summary: 'the other tests',
    lane: 'main',
    pattern: /./,
    needs: ['chromium', 'busybox', 'prometheus'],
  },
  {
    name: 'compatibility',
    summary: "the last release's tests of public interfaces, against this build",
    lane: 'main',
    script: ['check:compatibility'],
    needs: [
      'age',
      'busybox',
      'curl',
      'iproute2',
      'openssl',
      'python3',
      'redis-server',
      'redis-tools',
      'seaweedfs',
      'etcd-server',
      'etcd-client',
    ],
  },
  {
    name: 'coverage',
    summary: 'seeds until every rare branch was reached',
    lane: 'background',
    script: ['simulate:coverage'],
    needs: [],
  },
];

/** `files` are paths from the root, with forward slashes. */
export function partsOf(files: readonly string[]): Part[] {
  const testFiles = files.filter((file) => file.endsWith('.test.ts'));
  const ownerOf = (file: string) => DEFINITIONS.find(({ pattern }) => pattern?.test(file));
  return DEFINITIONS.map((part) => ({
    ...part,
    checks: part.script === undefined ? testFiles.filter((file) => ownerOf(file) === part) : [part.name],
  }));
}
