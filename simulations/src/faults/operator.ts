/**
 * The operator of a simulated cluster: a client process that sends `change` requests to random members, as
 * `kvorum cluster` does.
 *
 * State: its client, which starts with the first request so that other scenarios do not have it.
 */
import type { ClusterChange, Layout } from '@kvorum/common';
import { formatAddress, nodeName } from '@kvorum/common';
import type { SimulatedClient } from '../world/clients.ts';
import type { RandomStream } from '../world/random-stream.ts';
import type { Roster } from '../world/roster.ts';
import type { World } from '../world/world.ts';
import type { Nemesis } from './nemesis.ts';

const TIMEOUT_MS = 2000;
const RETRY_MS = 200;

/** The layout with the change's moves, or the reason why there is none. */
export type ChangeOutcome = Layout | string;

/**
 * A change that can serve as a random fault. A recovery cannot, because it needs a plan, nor can a quota, which needs a
 * suitable workload.
 */
export type RoutineChange = Exclude<ClusterChange, { type: 'recover' | 'quotas' }>;

export class Operator {
  readonly #world: World;
  readonly #nemesis: Nemesis;
  readonly #roster: Roster;
  readonly #random: RandomStream;
  #client: SimulatedClient | undefined;

  constructor(world: World, nemesis: Nemesis, roster: Roster) {
    this.#world = world;
    this.#nemesis = nemesis;
    this.#roster = roster;
    this.#random = world.random.stream('operator');
  }

  /** Sends the request once, as a fault, and does not wait for the reply. */
  request(change: RoutineChange): void {
    this.#nemesis.change(change.type, describe(change), (onAccepted) => {
      this.send(change, (outcome) => {
        if (typeof outcome !== 'string') onAccepted();
      });
    });
  }

  /** Repeats the request until it is accepted or the time is over. Shrinking never leaves it out. */
  insist(change: ClusterChange, limitMs: number): ChangeOutcome {
    const world = this.#world;
    const endMs = world.nowMs + limitMs;
    world.note(`operator: ${describe(change)}`);
    for (;;) {
      const outcomes: ChangeOutcome[] = [];
      this.send(change, (outcome) => outcomes.push(outcome));
      world.runUntil(() => outcomes.length > 0, 2 * TIMEOUT_MS);
      const [outcome = 'no reply'] = outcomes;
      if (typeof outcome !== 'string' || world.nowMs >= endMs) return outcome;
      world.runFor(RETRY_MS);
    }
  }

  /** Sends the request once, to a random member that is up. */
  send(change: ClusterChange, done: (outcome: ChangeOutcome) => void): void {
    const world = this.#world;
    const members = this.#roster.members.filter((process) => world.node(process) !== undefined);
    if (members.length === 0) return done('no member is up');
    this.#client ??= world.client();
    const address = world.address(this.#random.pick(members));
    this.#client.core.ask(address, { type: 'change', change, dryRun: false }, TIMEOUT_MS, (reply) => {
      const isAccepted = !(reply instanceof Error) && reply.type === 'layout';
      const outcome = (isAccepted && reply.layout) || ('message' in reply ? reply.message : `a ${reply.type} reply`);
      world.note(`operator: ${change.type}: ${typeof outcome === 'string' ? outcome : `epoch ${outcome.epoch}`}`);
      done(outcome);
    });
  }
}

function describe(change: ClusterChange): string {
  switch (change.type) {
    case 'add':
      return `add ${change.addresses.map(formatAddress).join(', ')}`;
    case 'drain':
      return `drain ${change.nodes.map(nodeName).join(', ')}`;
    case 'replication':
      return `set replication ${change.factor}`;
    case 'partitions':
      return `set partitions ${change.count}`;
    case 'leaders':
      if (change.singleLeader === undefined) return 'set leaders even';
      return `set leaders single${change.singleLeader.preferred ? ` ${nodeName(change.singleLeader.preferred)}` : ''}`;
    case 'recover':
      return `recover without ${change.lost.map(nodeName).join(', ')}`;
    case 'quotas':
    case 'rebalance':
    case 'cancel':
      return change.type;
  }
}
