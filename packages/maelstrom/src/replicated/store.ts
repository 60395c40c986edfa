/**
 * A linearizable store that the nodes have together. Each of them runs a whole node of Kvorum, as `kvorum server` does,
 * with Maelstrom's messages for a network and memory for a disk, and in front of it the client that applications use,
 * which reaches this one node only.
 *
 * Cost: a write is 2(N - 1) messages between N nodes, a read as many, more of them together no more; two to pass a
 * request on to the leader. Failure: goes on wherever one node reaches a majority both ways; who cannot reach it is
 * served by way of one that can, and refuses where there is no way. A write whose leader was lost is repeated within
 * its session, and executed once. What cannot be decided in time is refused for certain if it never got into a log,
 * else its outcome is unknown.
 */
import type { Command, GroupLayout, Layout, NodeLayout, Query } from '@kvorum/common';
import { defaultLimits, groupOfKey, KvorumError, operationProblem } from '@kvorum/common';
import type { OperationResult } from '@kvorum/client/core';
import { ClientCore, defaultClientTimings } from '@kvorum/client/core';
import { HopTime } from '../node/hop-time.ts';
import { Links } from '../node/links.ts';
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { RpcError } from '../node/rpc-error.ts';
import { layoutOf } from './layout.ts';
import { startMember, transportOf } from './member.ts';

const REPLICATION_MAX = 5;
/**
 * The harness waits for a second, or for the time of ten messages if that is longer; what one takes is not known
 * exactly.
 */
const ANSWER_MS_MAX = 930;
const ANSWER_HOPS_MAX = 9;
/** Where no way leads to a majority, a request waits so long for one, and is refused before it can have any effect. */
const WAY_MS_MAX = 400;
/** At the start nobody knows of any way; that passes. */
const FIRST_WAY_MS_MAX = 850;
const WAY_CHECK_MS = 50;
/** Of the client in front of the node: that one is always there, however long it takes, and the others never are. */
const clientTimings = { ...defaultClientTimings, attemptTimeoutMs: 5000, probeAfterMs: Infinity };

export class Store {
  readonly #node: MaelstromNode;
  readonly #layout: Layout;
  readonly #hop: HopTime;
  readonly #links: Links;
  /** Undefined until it is known how long messages take. */
  #client: ClientCore | undefined;

  /** Of a node that had its `init`. The keys are spread over so many groups, each with a leader of its own. */
  constructor(node: MaelstromNode, partitions = 1) {
    this.#node = node;
    this.#layout = layoutOf(node, partitions, Math.min(node.nodeIds.length, REPLICATION_MAX));
    this.#links = new Links(node);
    this.#hop = new HopTime(node, this.#links);
    const self = this.#layout.nodes[node.nodeIds.indexOf(node.id)] as NodeLayout;
    const transport = transportOf(node, this.#links);
    this.#hop.whenKnown(() => {
      const dialer = startMember(node, transport, this.#layout, self, this.#hop.ms);
      const { clock, random } = node;
      this.#client = new ClientCore({ clock, random, dialer, timings: clientTimings }, [self.address]);
    });
  }

  /** Rejects with an RpcError: a definite one if the operation certainly had no effect. */
  async execute(operation: Command | Query): Promise<OperationResult> {
    const problem = operationProblem(operation, defaultLimits);
    if (problem !== undefined) throw new RpcError('malformed-request', problem.message);
    const { clock } = this.#node;
    const endMs = clock.monotonicMs() + Math.max(ANSWER_MS_MAX, ANSWER_HOPS_MAX * this.#hop.ms);
    const client = await this.#findWay(operation.key, endMs);
    return new Promise((resolve, reject) => {
      client.submit(operation, endMs - clock.monotonicMs(), (outcome) => {
        if (!(outcome instanceof KvorumError)) resolve(outcome);
        else
          reject(new RpcError(outcome.outcome === 'unknown' ? 'timeout' : 'temporarily-unavailable', outcome.message));
      });
    });
  }

  /**
   * Waits until this node reaches a majority of the key's group. The wait is measured on the clock, because timers fire
   * late under load.
   */
  async #findWay(key: Uint8Array, endMs: number): Promise<ClientCore> {
    const { clock } = this.#node;
    const startMs = clock.monotonicMs();
    const { members } = this.#layout.groups[groupOfKey(this.#layout, key)] as GroupLayout;
    const names = members.map((member) => this.#node.nodeIds[member - 1] as string);
    while (clock.monotonicMs() < endMs) {
      const inReach = names.filter((name) => this.#links.reaches(name)).length;
      if (this.#client !== undefined && inReach > names.length / 2) return this.#client;
      const leftMs = startMs + (this.#client === undefined ? FIRST_WAY_MS_MAX : WAY_MS_MAX) - clock.monotonicMs();
      if (leftMs <= 0) break;
      await new Promise<void>((resolve) => void clock.setTimer(Math.min(WAY_CHECK_MS, leftMs), resolve));
    }
    throw new RpcError('temporarily-unavailable', 'this node reaches no majority');
  }
}
