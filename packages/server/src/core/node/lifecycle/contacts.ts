/**
 * The nodes that the command line names: one to join (`-s`), or the seeds, which are the same for every node
 * (`--seeds`), or none. If the only seed is a name for several servers, the contacts are those that seed-name.ts has
 * found behind it.
 */
import type { Address } from '@kvorum/common';
import { formatAddress, isSameAddress } from '@kvorum/common';

export interface ContactOptions {
  /** Where others reach this node. */
  readonly address: Address;
  /** A node of the cluster to join. */
  readonly join?: Address | undefined;
  /** The founding nodes of the cluster. The first is the bootstrap node. */
  readonly seeds?: readonly Address[];
}

export class Contacts {
  readonly #options: ContactOptions;
  /** The only seed, if it is a name that may resolve to several servers. */
  readonly seedName: Address | undefined;
  #found: readonly Address[] = [];

  constructor(options: ContactOptions, hasSeedName = false) {
    this.#options = options;
    this.seedName = hasSeedName ? options.seeds?.[0] : undefined;
  }

  /** Sets the servers behind the seed name that this node may ask. */
  setFound(servers: readonly Address[]): void {
    this.#found = servers;
  }

  isOwn(address: Address): boolean {
    return isSameAddress(address, this.#options.address);
  }

  /** The address to send the first join request to; undefined for the bootstrap node. */
  get bootstrap(): Address | undefined {
    const { join, seeds } = this.#options;
    if (this.seedName !== undefined) return this.seedName;
    if (join !== undefined) return join;
    const firstSeed = seeds?.[0];
    return firstSeed === undefined || this.isOwn(firstSeed) ? undefined : firstSeed;
  }

  get others(): readonly Address[] {
    const { join, seeds = [] } = this.#options;
    if (this.seedName !== undefined) return this.#found;
    return join === undefined ? seeds.filter((seed) => !this.isOwn(seed)) : [join];
  }

  /**
   * Whether that node decides which cluster this node waits for. The first seed does, as does a server found behind the
   * seed name.
   */
  decides(node: Address): boolean {
    if (this.seedName !== undefined) return this.#found.some((server) => isSameAddress(server, node));
    const first = this.#options.seeds?.[0];
    return first !== undefined && isSameAddress(first, node);
  }

  /** The remedy for two nodes that wait for each other. */
  get remedyForCircle(): string {
    return this.#options.seeds === undefined
      ? 'point -s at a member of the cluster; only if no cluster exists yet, start one of them without -s, as bootstrap server'
      : 'start all nodes with the same --seeds, in the same order';
  }

  /** The warning for a node that is not among the seeds. It is either a spare, or listed there under another name. */
  get warning(): string | undefined {
    const { seeds, address } = this.#options;
    if (seeds === undefined || this.seedName !== undefined || seeds.some((seed) => this.isOwn(seed))) return undefined;
    return (
      `this node advertises ${formatAddress(address)}, which is not in --seeds, so it waits as a spare. If it is one of the ` +
      'seeds, start it with --advertise HOST:PORT as listed in --seeds; no two servers may advertise the same address'
    );
  }

  /** The error for a seed that turns out to be this node, under an address other than the advertised one. */
  describeAlias(seed: Address): string {
    const { address, seeds = [] } = this.#options;
    const facts = `${formatAddress(seed)} in --seeds is this node, which advertises ${formatAddress(address)}`;
    // A sole seed may be a load balancer. Each server that advertised it would form a cluster of its own.
    if (seeds.length === 1 && seed.host !== 'localhost')
      return `${facts}: list the advertised address of every initial node in --seeds, the same list on all of them`;
    return (
      `${facts}: start it with --advertise ${formatAddress(seed)}, or list it as ` +
      `${formatAddress(address)} in the --seeds of every node; no two servers may advertise the same address`
    );
  }
}
