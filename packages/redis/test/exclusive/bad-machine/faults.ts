/** The rows of the table: what can happen to one machine. */
import { closeSync, openSync, readdirSync, writeSync } from 'node:fs';
import path from 'node:path';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { fill } from '@kvorum/test-support/servers/disks';
import { OWN_HOST } from '@kvorum/test-support/servers/private-network';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import type { Machine, Site } from './machine.ts';

/** At much higher rates the node is suspected so often that it looks dead, which is the easier case. */
const LOSS_PERCENT = 15;
const SYNC_DELAY_MS = 600;
const SECTOR_BYTES = 4096;
const EXIT_DAMAGED = 3;

type Repair = () => Promise<void> | void;

export interface Fault {
  /** What `cluster status` must say, in a line that names the machine. */
  readonly cause: RegExp;
  /** Gives each node a volume of this size. */
  readonly volumeMib?: number;
  inject(site: Site): Repair | Promise<Repair>;
}

function dropPackets({ network, victim }: Site, hosts: readonly string[], percent?: number): Repair {
  network.drop(victim.host, hosts, percent);
  return () => network.heal();
}

/** Zeroes a sector of the WAL. No request reads it, so only a scrub or the next start can notice. */
function damageLog(directory: string): void {
  const log = path.join(directory, 'log');
  const [oldest] = readdirSync(log)
    .filter((name) => name.startsWith('segment-'))
    .sort();
  const descriptor = openSync(path.join(log, oldest), 'r+');
  writeSync(descriptor, Buffer.alloc(SECTOR_BYTES), 0, SECTOR_BYTES, SECTOR_BYTES);
  closeSync(descriptor);
}

/** Repeats the damage, because a new WAL may not have reached that sector yet. */
async function damageAndScrub(machine: Machine): Promise<void> {
  await until('finding of the scrub', WAIT_MS_MAX, async () => {
    damageLog(machine.directory);
    return (await machine.kvorum('cluster', 'scrub', machine.endpoint)).status === EXIT_DAMAGED;
  });
}

const peersOf = ({ others }: Site): string[] => others.map(({ host }) => host);

export const FAULTS: Readonly<Record<string, Fault>> = {
  killed: {
    cause: /is down/,
    async inject({ victim }) {
      await victim.server.end('SIGKILL');
      return () => victim.startAgain();
    },
  },
  paused: {
    cause: /does not answer/,
    inject({ victim }) {
      victim.server.signal('SIGSTOP');
      return () => victim.server.signal('SIGCONT');
    },
  },
  unplugged: {
    cause: /does not answer/,
    inject: (site) => dropPackets(site, [...peersOf(site), OWN_HOST]),
  },
  'cut off': {
    cause: /is cut off/,
    inject: (site) => dropPackets(site, peersOf(site)),
  },
  'one link cut': {
    cause: /has no link to/,
    inject: (site) => dropPackets(site, [site.others[0].host]),
  },
  lossy: {
    cause: /packet loss/,
    inject: (site) => dropPackets(site, [...peersOf(site), OWN_HOST], LOSS_PERCENT),
  },
  'slow disk': {
    cause: /has a slow disk/,
    inject({ victim }) {
      victim.disk.delaySyncs(SYNC_DELAY_MS);
      return () => victim.disk.delaySyncs(0);
    },
  },
  'full disk': {
    cause: /has a full disk/,
    volumeMib: 128,
    inject({ victim }) {
      const free = fill(victim.directory);
      // Like a runaway log, the filler also takes the space that the node frees.
      const refill = setInterval(() => fill(victim.directory), 20);
      return () => {
        clearInterval(refill);
        free();
      };
    },
  },
  'damaged file': {
    cause: /has a damaged file/,
    async inject({ victim }) {
      await damageAndScrub(victim);
      await victim.server.logged(/voting resumed in all groups/);
      // A node rebuilds only once a day, so the second damage lasts.
      await damageAndScrub(victim);
      return async () => {
        await victim.server.end('SIGTERM');
        await outputOf(Release.current.kvorum('server', 'repair', victim.directory));
        victim.startAgain();
      };
    },
  },
};
