/**
 * A linearizable store that all nodes replicate. Each runs a whole Kvorum node, as `kvorum server` does, with
 * Maelstrom's messages as its network and memory as its disk. Requests go through the client that applications use,
 * which here reaches only the local node.
 *
 * Cost: with N nodes, a write or a read takes 2(N - 1) messages, which concurrent requests share. Forwarding a request
 * to the leader takes two more.
 *
 * Failure: the store is available as long as one node reaches a majority in both directions. A node that cannot reach
 * the leader sends through one that can, and refuses requests if there is no route. A write whose leader was lost is
 * retried within its session, and executed once. An operation that times out fails definitely if it never entered a
 * log; otherwise its outcome is unknown.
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
 * The harness waits for one second, or for ten message delays if that is longer. These limits leave a margin, because
 * the delay is only an estimate.
 */
const ANSWER_MS_MAX = 930;
const ANSWER_HOPS_MAX = 9;
/** A request waits this long for a route to a majority. It is then refused, before it can have any effect. */
const WAY_MS_MAX = 400;
/** The wait is longer at the start, while the node still measures the message delay. */
const FIRST_WAY_MS_MAX = 850;
const WAY_CHECK_MS = 50;
/**
 * The client's timings. It never gives up on the local node, because that node is always running and no other is
 * reachable.
 */
const clientTimings = { ...defaultClientTimings, attemptTimeoutMs: 5000, probeAfterMs: Infinity };

export class Store {
  readonly #node: MaelstromNode;
  readonly #layout: Layout;
  readonly #hop: HopTime;
  readonly #links: Links;
  /** Undefined until the message delay is known. */
  #client: ClientCore | undefined;

  /** The node must have received its `init`. The keys are spread over `partitions` groups, each with its own leader. */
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
