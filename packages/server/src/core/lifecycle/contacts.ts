/**
 * The nodes that the command line names: one to join (`-s`), or the seeds, which are the same for every node (`--seeds`), or none.
 */
import type { Address } from '@kvorum/common';
import { formatAddress, isSameAddress } from '@kvorum/common';

export interface ContactOptions {
  /** Where others reach this node. */
  readonly address: Address;
  /** A node of the cluster to join. */
  readonly join?: Address | undefined;
  /** The nodes that the cluster is formed of; the first one forms it. */
  readonly seeds?: readonly Address[];
}

export class Contacts {
  readonly #options: ContactOptions;

  constructor(options: ContactOptions) {
    this.#options = options;
  }

  isOwn(address: Address): boolean {
    return isSameAddress(address, this.#options.address);
  }

  /** Where to ask for a cluster; undefined for the node that forms it. */
  get bootstrap(): Address | undefined {
    const { join, seeds } = this.#options;
    const first = join ?? seeds?.[0];
    return first === undefined || (join === undefined && this.isOwn(first)) ? undefined : first;
  }

  get others(): readonly Address[] {
    const { join, seeds = [] } = this.#options;
    return join === undefined ? seeds.filter((seed) => !this.isOwn(seed)) : [join];
  }

  /** Whether that node says which cluster is waited for: the first seed does. */
  decides(node: Address): boolean {
    const first = this.#options.seeds?.[0];
    return first !== undefined && isSameAddress(first, node);
  }

  /** What to do about two nodes that wait for each other. */
  get remedyForCircle(): string {
    return this.#options.seeds === undefined
      ? 'start one of them without -s, as bootstrap server'
      : 'start all nodes with the same --seeds, in the same order';
  }

  /** A node that is no seed is one more than the cluster has; or else it is called something else there. */
  get warning(): string | undefined {
    const { seeds, address } = this.#options;
    if (seeds === undefined || seeds.some((seed) => this.isOwn(seed))) return undefined;
    return (
      `this node advertises ${formatAddress(address)}, which is not in --seeds, so it waits as a spare. If it is one of the ` +
      'seeds, start it with --advertise HOST:PORT as listed in --seeds'
    );
  }

  /** When a seed turns out to be this very node, under a name that is not the one it tells others. */
  describeAlias(seed: Address): string {
    const { address } = this.#options;
    return (
      `${formatAddress(seed)} in --seeds is this node, which advertises ${formatAddress(address)}: start it with ` +
      `--advertise ${formatAddress(seed)}, or list it as ${formatAddress(address)} in --seeds`
    );
  }
}
