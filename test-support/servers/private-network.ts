/**
 * Hosts on one bridge, each in a network namespace, between which the kernel drops packets. No packet can leave it.
 * Needs Linux, iproute2 and nftables. Only a program that was started with `ISOLATED` can create one.
 */
import { execFileSync, spawnSync } from 'node:child_process';

/** The arguments of `unshare` that give a program its own network, mounts and processes, which all end with it. */
export const ISOLATED = ['--map-root-user', '--net', '--mount-proc', '--pid', '--fork', '--kill-child'];

/** The host of this process. */
export const OWN_HOST = '10.77.0.100';

/** Debian installs these tools in /usr/sbin. */
export const ADMIN_ENV = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin` };

export function canIsolate(): boolean {
  const probe = 'ip link add name probe type bridge && nft list ruleset';
  return spawnSync('unshare', [...ISOLATED, 'sh', '-c', probe], { env: ADMIN_ENV }).status === 0;
}

export class PrivateNetwork {
  /** The addresses of the hosts besides `OWN_HOST`. */
  readonly hosts: readonly string[];

  constructor(size: number) {
    if (process.pid !== 1) throw new Error(`start this program with: unshare ${ISOLATED.join(' ')}`);
    this.hosts = Array.from({ length: size }, (_, place) => `10.77.0.${place + 1}`);
    // `ip netns` keeps its names there.
    this.#run(OWN_HOST, 'mount -t tmpfs none /run');
    this.#run(OWN_HOST, 'ip link add name lan type bridge');
    this.#configure(OWN_HOST);
    for (const [place, host] of this.hosts.entries()) {
      this.#run(OWN_HOST, `ip netns add ${host}`);
      this.#run(OWN_HOST, `ip link add name port${place} type veth peer name lan netns ${host}`);
      this.#run(OWN_HOST, `ip link set dev port${place} master lan up`);
      this.#configure(host);
    }
  }

  /** The `wrapper` that starts a program on the host. */
  wrapperOf(host: string): string[] {
    return host === OWN_HOST ? [] : ['nsenter', `--net=/run/netns/${host}`];
  }

  /** Drops this share of the packets in each direction. The receiver drops them, so the sender is not told. */
  drop(host: string, others: readonly string[], percent = 100): void {
    const rule = `nft add rule ip faults input numgen random mod 100 le ${percent - 1}`;
    for (const other of others) {
      this.#run(host, `${rule} ip saddr ${other} drop`);
      this.#run(other, `${rule} ip saddr ${host} drop`);
    }
  }

  heal(): void {
    for (const host of [OWN_HOST, ...this.hosts]) this.#run(host, 'nft flush chain ip faults input');
  }

  #configure(host: string): void {
    this.#run(host, `ip address add ${host}/24 dev lan`);
    this.#run(host, 'ip link set dev lan up');
    this.#run(host, 'ip link set dev lo up');
    this.#run(host, 'nft add table ip faults');
    this.#run(host, 'nft add chain ip faults input { type filter hook input priority 0 ; }');
  }

  #run(host: string, command: string): void {
    const [program = '', ...args] = [...this.wrapperOf(host), ...command.split(' ')];
    execFileSync(program, args, { env: ADMIN_ENV });
  }
}
