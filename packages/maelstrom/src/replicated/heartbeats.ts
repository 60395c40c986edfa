/**
 * Exchanges the heartbeats of a node's replicated state machines. Each round sends one message to every peer, however
 * many machines there are.
 */
import { decodeAll } from '@kvorum/common';
import type { GroupHeartbeat } from '@kvorum/consensus';
import { sequencePaxosCodec } from '@kvorum/consensus';
import { Links } from '../node/links.ts';
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { objectOf } from '../node/message.ts';
import { encoded } from './encoded.ts';

const ROUND_MS = 100;

export interface Machine {
  readonly name: string;
  heartbeat(): GroupHeartbeat;
  /** Gets the latest heartbeat of each reachable node, by that node's position in the list, counted from 1. */
  onRound(heartbeats: ReadonlyMap<number, GroupHeartbeat>): void;
}

export class Heartbeats {
  readonly links: Links;
  readonly #machines = new Map<string, Machine>();
  /** The latest heartbeats, by machine and node. */
  readonly #heard = new Map<string, Map<number, GroupHeartbeat>>();

  /** The node must have received its `init`. */
  constructor(node: MaelstromNode) {
    const links = new Links(node);
    this.links = links;
    node.handlePeers('heartbeat', (body, src) => {
      for (const [name, state] of Object.entries(objectOf(body, 'states'))) {
        const heartbeat = decodeAll(Buffer.from(String(state), 'base64'), sequencePaxosCodec.readHeartbeat);
        this.#heard.get(name)?.set(node.nodeIds.indexOf(src) + 1, heartbeat);
      }
      return undefined;
    });
    node.every(ROUND_MS, () => {
      const isInReach = (member: number): boolean => links.reaches(node.nodeIds[member - 1] as string);
      for (const [name, machine] of this.#machines)
        machine.onRound(new Map([...(this.#heard.get(name) ?? [])].filter(([member]) => isInReach(member))));
      const states = [...this.#machines].map(([name, machine]) => [
        name,
        encoded((writer) => sequencePaxosCodec.writeHeartbeat(writer, machine.heartbeat())),
      ]);
      for (const peer of node.peers)
        links.send(peer, { type: 'heartbeat', states: Object.fromEntries(states) as unknown });
    });
  }

  add(machine: Machine): void {
    this.#machines.set(machine.name, machine);
    this.#heard.set(machine.name, new Map());
  }
}
