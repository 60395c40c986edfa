/** The programs besides Node.js that tests need, and the packages that have them. */
import { spawnSync } from 'node:child_process';

/** By package, a command that succeeds if it is installed. */
const TEST_COMMANDS = {
  age: ['age', '--version'],
  busybox: ['busybox', 'true'],
  chromium: [process.env['CHROMIUM'] ?? '/usr/bin/chromium', '--version'],
  curl: ['curl', '--version'],
  'etcd-client': ['etcdctl', '--help'],
  'etcd-server': ['etcd', '--version'],
  gcc: ['gcc', '--version'],
  haproxy: ['haproxy', '-v'],
  iproute2: ['ip', '-V'],
  'libc6-dev': ['gcc', '-E', '-include', 'stdio.h', '-x', 'c', '/dev/null'],
  nftables: ['nft', '--version'],
  nginx: ['nginx', '-v'],
  openssl: ['openssl', 'version'],
  prometheus: ['promtool', '--version'],
  python3: ['python3', '--version'],
  'python3-celery': ['/usr/bin/python3', '-c', 'import celery'],
  'ruby-sidekiq': ['sidekiq', '--version'],
  'python3-redis': ['/usr/bin/python3', '-c', 'import redis'],
  'redis-server': ['redis-server', '--version'],
  'redis-tools': ['redis-cli', '--version'],
  seaweedfs: ['weed', 'version'],
  strace: ['strace', '-V'],
  wine: ['wine', '--version'],
} as const;

/** The environment of those commands. Debian installs the proxies in /usr/sbin, where their tests also look. */
const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin` };

export type Package = keyof typeof TEST_COMMANDS;

export function missingOf(packages: readonly Package[]): Package[] {
  return packages.filter((name) => {
    const [program, ...args] = TEST_COMMANDS[name];
    return spawnSync(program, args, { stdio: 'ignore', env }).status !== 0;
  });
}

export function installAdvice(missing: readonly Package[]): string {
  const ofDebian = [...new Set(missing)].filter((name) => name !== 'seaweedfs');
  const advice: string[] = [];
  if (missing.includes('seaweedfs')) advice.push('Install seaweedfs from conda-forge, and put its "weed" on the PATH.');
  if (ofDebian.length > 0)
    advice.push(`On Debian or Ubuntu, run: apt-get install --no-install-recommends ${ofDebian.join(' ')}`);
  return advice.join(' ');
}
