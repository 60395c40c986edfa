/**
 * A cluster whose layout and answers a test scripts. Node N listens at a:N.
 */
import type { Address, ClusterChange, Layout, NodeId, ReplyBody, RequestBody } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { clusterChanges } from '../../src/cluster/changes/cluster-changes.ts';
import type { Done, Operation } from '../../src/core/index.ts';
import type { GroupStatus } from '../../src/index.ts';

/** `groups` has the members of each group. */
export function layoutOf(epoch: number, nodes: readonly NodeId[], groups: readonly (readonly NodeId[])[]): Layout {
  return {
    clusterId: 'c',
    epoch,
    clusterVersion: 8,
    routing: 'tag',
    nodes: nodes.map((id) => ({ id, address: { host: 'a', port: id }, instance: `i${id}` })),
    groups: groups.map((members, id) => ({ id, members, protocol: 'sequence-paxos' })),
  };
}

export class ScriptedCluster {
  /** The layout of the nodes. */
  current: Layout;
  readonly down = new Set<NodeId>();
  /** The changes that arrived, apart from dry runs. */
  readonly changes: ClusterChange[] = [];
  /** The operations that were sent, each with its group. */
  readonly submitted: [number, Operation][] = [];
  failureOf: (group: number) => KvorumError | undefined = () => undefined;
  onChange: (node: NodeId) => ReplyBody | KvorumError = () => ({ type: 'layout', layout: this.current });
  reportOf: (node: NodeId, group: number) => Partial<GroupStatus> = () => ({});
  /** Replaces fields of a node's status. */
  fieldsOf: (node: NodeId) => object = () => ({});
  clientsOf: (node: NodeId) => object = () => ({ groups: [], connections: 0 });
  #cached: Layout;

  readonly api = clusterChanges(({ signal }) => {
    const cached = (): Layout => this.#cached;
    const core = {
      get layout() {
        return cached();
      },
      ask: (address: Address, body: RequestBody, _timeoutMs: number, done: (reply: ReplyBody | KvorumError) => void) =>
        done(this.#answer(address.port, body)),
      submit: (
        operation: Operation,
        _timeoutMs: number,
        done: Done,
        _freshness?: unknown,
        { group } = { group: 0 },
      ) => {
        this.submitted.push([group, operation]);
        const served = { node: 1, ballot: 1, revision: 1 };
        done(this.failureOf(group) ?? { type: 'result', result: { type: 'fenced', version: 1 }, served }, group);
        return { operation, group, weight: 0, done: undefined, task: undefined, sequence: 0 };
      },
      cancel: () => undefined,
      adoptLayout: (_from: Address, reply: ReplyBody) => {
        if (reply.type === 'layout' && reply.layout !== undefined) this.#cached = reply.layout;
      },
    };
    return Promise.resolve({ core, seeds: [], layout: this.#cached, timeoutMs: 60_000, signal });
  });

  constructor(layout: Layout) {
    this.current = layout;
    this.#cached = layout;
  }

  #answer(node: NodeId, body: RequestBody): ReplyBody | KvorumError {
    if (this.down.has(node)) return new KvorumError('unavailable', 'connection refused');
    if (body.type === 'layout') return { type: 'layout', layout: this.current };
    if (body.type === 'clients') return { type: 'clients', json: JSON.stringify(this.clientsOf(node)) };
    if (body.type === 'change') {
      if (!body.dryRun) this.changes.push(body.change);
      return this.onChange(node);
    }
    const { clusterId, epoch } = this.current;
    const groups = this.current.groups
      .filter(({ members }) => members.includes(node))
      .map(({ id, members }) => ({ group: id, leading: members[0] === node, ...this.reportOf(node, id) }));
    const nodes = [...this.down].map((id) => ({ id, suspected: true }));
    const status = { node, clusterId, epoch, state: 'member', nodes, groups, ...this.fieldsOf(node) };
    return { type: 'status', json: JSON.stringify(status) };
  }
}
