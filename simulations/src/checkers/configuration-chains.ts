/**
 * Each group has one chain of configurations. A number names one set of members and one start position, later
 * configurations start later, and no configuration decides a position of a later one. Only members vote, and a node
 * that has deleted its replica never votes in that configuration or an earlier one again.
 *
 * State: per group, every configuration that a voter has shown, and the last configuration of each deleted replica.
 */
import type { NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import type { Configuration } from '@kvorum/consensus';
import { Complaints } from './complaints.ts';

interface Link extends Configuration {
  decidedIndex: number;
}

export class ConfigurationChains {
  readonly #chains: Map<number, Link>[] = [];
  readonly #deleted = new Map<number, Map<NodeId, number>>();
  readonly #complaints = new Complaints();

  get complaints(): string[] {
    const overlaps = this.#chains.flatMap((chain, group) => {
      const links = [...chain.values()].sort((a, b) => a.number - b.number);
      return links.flatMap(({ number, startIndex }, place) => {
        const before = links[place - 1];
        if (before === undefined || (before.startIndex < startIndex && before.decidedIndex <= startIndex)) return [];
        const earlier = `configuration ${before.number} decided from ${before.startIndex} to ${before.decidedIndex}`;
        return [`group ${group}: ${earlier}, but configuration ${number} starts at ${startIndex}`];
      });
    });
    return [...this.#complaints.list(), ...overlaps];
  }

  /** Records that the node is a voter in this configuration. */
  voter(group: number, node: NodeId, { number, members, startIndex }: Configuration): void {
    const complain = (text: string): void =>
      this.#complaints.add(() => `group ${group}: configuration ${number} ${text}`);
    const chain = (this.#chains[group] ??= new Map<number, Link>());
    const link = chain.get(number) ?? { number, members, startIndex, decidedIndex: startIndex };
    chain.set(number, link);
    if (link.startIndex !== startIndex) complain(`starts at both ${link.startIndex} and ${startIndex}`);
    // `--replace` swaps a member of the first configuration in place.
    if (number > 0 && namesOf(link.members) !== namesOf(members))
      complain(`has both ${namesOf(link.members)} and ${namesOf(members)}`);
    if (!members.includes(node)) complain(`has the voter ${nodeName(node)}, which is no member`);
    if (number <= (this.#deleted.get(group)?.get(node) ?? -1))
      complain(`has the voter ${nodeName(node)}, which has deleted its replica`);
  }

  /** Records that a voter of this configuration considers every entry below this index decided. */
  decided(group: number, configuration: number, decidedIndex: number): void {
    const link = this.#chains[group]?.get(configuration);
    if (link !== undefined) link.decidedIndex = Math.max(link.decidedIndex, decidedIndex);
  }

  /** Records that the node has deleted its replica, which last voted in this configuration. */
  deleted(group: number, node: NodeId, configuration: number): void {
    const deleted = this.#deleted.get(group) ?? new Map<NodeId, number>();
    this.#deleted.set(group, deleted.set(node, configuration));
  }

  forgetDeletions(node: NodeId): void {
    for (const deleted of this.#deleted.values()) deleted.delete(node);
  }
}

function namesOf(members: readonly NodeId[]): string {
  return [...members]
    .sort((a, b) => a - b)
    .map(nodeName)
    .join(', ');
}
