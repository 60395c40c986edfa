/**
 * The states that a run's cluster has been in: its faults, replicas, failure detectors and ring.
 *
 * State: the values of each of these, with their times. Invariant: noting a state changes no run.
 */
import type { Layout } from '@kvorum/common';
import { encodeUtf8, groupOfHash, keyHash } from '@kvorum/common';
import type { Run } from '../run/run.ts';
import { Ballots } from './ballots.ts';
import type { Frame, LinkState, NodeState, Ring } from './frame.ts';
import type { Key, Plan } from './plan.ts';
import { KEYS } from './plan.ts';
import type { Player } from './player.ts';
import type { ReplicaState } from './replica-state.ts';
import { NO_REPLICA, replicaState, signatureOf, suspectsOf } from './replica-state.ts';

/** The values that something has had. */
class Changes<Value> {
  readonly #times: number[] = [];
  readonly #values: Value[] = [];

  add(atUs: number, value: Value): void {
    this.#times.push(atUs);
    this.#values.push(value);
  }

  at(atUs: number): Value | undefined {
    return this.#values[this.#times.findLastIndex((time) => time <= atUs)];
  }
}

interface ProcessStates {
  /** By group, from group 1 on. `signature` is that of the latest state. */
  readonly replicas: readonly { signature: string; readonly states: Changes<ReplicaState> }[];
  /** The peers that the process suspects. */
  readonly suspects: Changes<readonly number[]>;
}

export class ClusterStates {
  readonly #run: Run;
  readonly #partitions: number;
  readonly #hashes = new Changes<string>();
  readonly #rings = new Changes<Ring>();
  readonly #faults = new Changes<{ readonly links: LinkState[]; readonly statuses: NodeState['status'][] }>();
  readonly #processes: readonly ProcessStates[];
  /** The ballots of each group. `leading` is the ballot of its newest leader. */
  readonly #groups: readonly { readonly ballots: Ballots; readonly leading: Changes<string> }[];
  /** The epoch of the latest ring's layout. */
  #epoch = -1;

  constructor(run: Run, { partitions }: Plan) {
    this.#run = run;
    this.#partitions = partitions;
    this.#processes = run.world.processes.map(() => ({
      replicas: Array.from({ length: partitions }, () => ({ signature: '', states: new Changes() })),
      suspects: new Changes(),
    }));
    this.#groups = Array.from({ length: partitions }, () => ({ ballots: new Ballots(), leading: new Changes() }));
  }

  /** The cluster at an instant. Each node shows its replica of the group. */
  at(atUs: number, group: number): Pick<Frame, 'traceHash' | 'ring' | 'nodes' | 'links'> {
    const { links = [], statuses = [] } = this.#faults.at(atUs) ?? {};
    const leading = this.#groups[group - 1]?.leading.at(atUs);
    const nodes = statuses.map((status, process): NodeState => {
      const { replicas, suspects } = this.#processes[process] as ProcessStates;
      const state = replicas[group - 1]?.states.at(atUs) ?? NO_REPLICA;
      const node = { node: process + 1, status, ...state };
      if (status === 'down') return { ...node, isDeposed: false, suspects: [] };
      const isDeposed = state.role === 'leader' && state.ballot !== leading;
      return { ...node, isDeposed, suspects: suspects.at(atUs) ?? [] };
    });
    return { traceHash: this.#hashes.at(atUs) ?? '', ring: this.#rings.at(atUs), nodes, links };
  }

  noteTrace(): void {
    this.#hashes.add(this.#nowUs, this.#run.world.trace.hash);
  }

  noteFaults({ nodes, paused, links }: Player): void {
    const statuses = nodes.map((node): NodeState['status'] => {
      if (this.#run.world.node(node - 1) === undefined) return 'down';
      return paused.has(node) ? 'paused' : 'up';
    });
    this.#faults.add(this.#nowUs, { links, statuses });
  }

  /** Until its first turn, a node has only the log of its disk. */
  noteStart(process: number): void {
    const own = this.#processes[process];
    if (own === undefined) return;
    own.suspects.add(this.#nowUs, []);
    for (const replica of own.replicas) {
      replica.signature = '';
      replica.states.add(this.#nowUs, { ...NO_REPLICA, ...replica.states.at(this.#nowUs), role: 'starting' });
    }
  }

  noteTurn(process: number): void {
    const own = this.#processes[process];
    const node = this.#run.world.node(process);
    if (own === undefined || node === undefined) return;
    this.#noteReplicas(process, own);
    this.#noteSuspects(process, own);
    if (node.layout !== undefined) this.#noteRing(node.layout);
  }

  get #nowUs(): number {
    return this.#run.world.schedule.nowUs;
  }

  #noteReplicas(process: number, { replicas }: ProcessStates): void {
    for (const [index, { ballots, leading }] of this.#groups.entries()) {
      const replica = replicas[index];
      const signature = signatureOf(this.#run, process, index + 1);
      if (replica === undefined || signature === replica.signature) continue;
      replica.signature = signature;
      replica.states.add(this.#nowUs, replicaState(this.#run, process, index + 1, ballots));
      if (ballots.leading !== leading.at(this.#nowUs)) leading.add(this.#nowUs, ballots.leading);
    }
  }

  #noteSuspects(process: number, { suspects }: ProcessStates): void {
    const peers = suspectsOf(this.#run, process);
    if (peers.join() !== suspects.at(this.#nowUs)?.join()) suspects.add(this.#nowUs, peers);
  }

  #noteRing({ epoch, groups }: Layout): void {
    if (epoch <= this.#epoch) return;
    this.#epoch = epoch;
    this.#rings.add(this.#nowUs, {
      partitions: groups.slice(1).map(({ members }) => members),
      keys: KEYS.map((key) => ({
        key,
        position: hashOf(key) / 2 ** 32,
        partition: partitionOf(key, this.#partitions),
      })),
    });
  }
}

export function partitionOf(key: Key, partitions: number): number {
  return groupOfHash(hashOf(key), partitions);
}

function hashOf(key: Key): number {
  return keyHash({ routing: 'tag' }, encodeUtf8(key));
}
