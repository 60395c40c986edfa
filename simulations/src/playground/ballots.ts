/**
 * The ballots of one group, as an observer of all its replicas sees them. In Raft, a ballot is a term.
 *
 * State: the order in which ballots appeared, the ballot that proposed each entry, and the newest ballot that has led.
 * Invariant: replicas are observed after each of their turns, so an entry is first seen at the leader that proposed it.
 */
import { murmur3 } from '@kvorum/common';
import type { Entry } from '@kvorum/consensus';
import type { GroupView } from '@kvorum/server/core';
import { NEUTRAL_HUE } from './frame.ts';

export class Ballots {
  readonly #hues = new Map<string, number>();
  /** The ballot that proposed each entry, by the entry's index and hash. A Sequence Paxos log does not store this. */
  readonly #origins = new Map<string, string>();
  readonly #led = new Set<string>();
  #leading = { ballot: '', configuration: 0, number: 0 };

  /** The newest ballot that has led. A leader with any other ballot is deposed. */
  get leading(): string {
    return this.#leading.ballot;
  }

  /** Returns the hue of a ballot. Successive ballots get different hues. */
  hueOf(ballot: string): number {
    if (ballot === '') return NEUTRAL_HUE;
    const hue = this.#hues.get(ballot) ?? this.#hues.size % NEUTRAL_HUE;
    this.#hues.set(ballot, hue);
    return hue;
  }

  /** Returns the ballot that proposed the entry. `current` is the ballot of the replica that holds it. */
  originOf(index: number, { payload }: Entry, current: string): string {
    const name = `${index} ${murmur3(payload)}`;
    const origin = this.#origins.get(name) ?? current;
    this.#origins.set(name, origin);
    return origin;
  }

  noteLeader(ballot: string, { term: { number }, log }: GroupView): void {
    const configuration = log?.configuration?.number ?? 0;
    const order = configuration - this.#leading.configuration || number - this.#leading.number;
    // If two ballots have the same number, the one that starts to lead later is the higher one.
    const isNew = !this.#led.has(ballot);
    this.#led.add(ballot);
    if (order > 0 || (order === 0 && isNew)) this.#leading = { ballot, configuration, number };
  }
}
