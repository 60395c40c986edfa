/**
 * Bootstraps a cluster: collects join requests in a roster and, once the roster is complete, enters the first layout.
 * formation.ts has the rules of the roster and the safety argument.
 *
 * A lone node has nobody to ask whether it has founded a cluster before, and lost its data since. The members of that
 * cluster would be dialling its address, so it listens for them first.
 *
 * State: the roster, which exists only in the node state `new`; no other part changes it. Invariants: a node that is
 * added to the roster is answered only after the roster is persisted; the first layout is computed once.
 */
import type { Address, CancelTimer, Layout, NodeId, NodeLayout, ReplyBody, Timings } from '@kvorum/common';
import { formatAddress, nodeName } from '@kvorum/common';
import type { CheckIn, Formation } from '../../cluster/membership/formation.ts';
import { rosterRecord } from '../../cluster/membership/identity.ts';
import type { NodeOptions, NodePorts } from '../node-options.ts';
import type { Joiner } from './join.ts';
import type { LocalNode } from './local-node.ts';
import type { NodeState } from './node-state.ts';
import { answerCheckIn } from './node-state.ts';

type BootstrapPorts = Pick<NodePorts, 'clock' | 'logger'>;
type BootstrapOptions = Pick<NodeOptions, 'address' | 'seeds' | 'zone' | 'mayHaveMembers'>;
type Bootstrapping = Extract<NodeState, { type: 'new' }>;

export interface BootstrapHost {
  readonly local: LocalNode;
  readonly joiner: Joiner;
  readonly timings: Timings;
  /** Persists the layout and starts the node as its member. */
  enter(layout: Layout, node: NodeId, done: () => void): void;
}

export class Bootstrap {
  readonly #ports: BootstrapPorts;
  readonly #options: BootstrapOptions;
  readonly #host: BootstrapHost;
  /** Set while a lone node listens, and for good once a member has dialled it. */
  #cancelListening: CancelTimer | undefined;

  constructor(ports: BootstrapPorts, options: BootstrapOptions, host: BootstrapHost) {
    this.#ports = ports;
    this.#options = options;
    this.#host = host;
  }

  /** Adds this node to its own roster. */
  start(formation: Formation): void {
    const { address, zone, mayHaveMembers } = this.#options;
    const { local, timings } = this.#host;
    if (formation.wanted === 1 && mayHaveMembers === true) {
      this.stop();
      this.#ports.logger.info('listens for members of an existing cluster before it forms a new one');
      this.#cancelListening = this.#ports.clock.setTimer(2 * timings.redialMsMax, () => {
        this.#cancelListening = undefined;
        this.#finishIfComplete(() => undefined);
      });
    }
    this.#addToRoster(formation, { instance: local.identity.instance, address, zone }, () => undefined);
  }

  stop(): void {
    this.#cancelListening?.();
  }

  /** Handles a member that dials this node as its peer. A lone node that is listening asks to join it instead. */
  onPeerCall(address: Address): void {
    const { local, joiner } = this.#host;
    if (this.#cancelListening === undefined || !local.isEmpty) return this.#onForeignNode(address);
    this.stop();
    local.endBootstrap(local.contacts.seedName ?? address);
    if (local.contacts.seedName === undefined) joiner.ask(address);
  }

  /** Adds the sender to the roster if it qualifies as a founder, and replies once any change is durable. */
  onJoinRequest({ formation, clusterId }: Bootstrapping, request: CheckIn, reply: (body: ReplyBody) => void): void {
    const { local, timings } = this.#host;
    const { instance, address } = request;
    const nowMs = this.#ports.clock.monotonicMs();
    const reason = formation.whyDuplicate(request, nowMs, timings);
    if (reason !== undefined) {
      return reply({ type: 'checked-in', clusterId: '', node: 0, state: { type: 'not-yet', reason } });
    }
    const answer = (): void => reply(answerCheckIn(local.state, request));
    const mayBeFounder = formation.counts(request, clusterId);
    if (mayBeFounder) {
      const agreesOnProtocol = formation.agrees(request);
      if (agreesOnProtocol) {
        // A distant node may need one timeout to connect and another for the answer, in each join request.
        formation.hear(instance, nowMs, 2 * timings.checkInAnswerMsMax);
        return this.#addToRoster(formation, request, answer);
      }
      // If the sender is in the roster, one of the two nodes has since been restarted with another protocol.
      const wasInRoster = formation.remove(instance);
      if (wasInRoster) return local.persist([rosterRecord(formation.roster)], answer);
    }
    if (request.clusterId !== undefined) this.#onForeignNode(address);
    answer();
  }

  /**
   * Handles a node of another cluster that treats this node as a member. This node sends it a join request before
   * bootstrapping, because this node may indeed be a member that has lost its data. A node with seeds skips this, since
   * it asks the seeds anyway, and so does a lone node.
   */
  #onForeignNode(address: Address): void {
    const { state } = this.#host.local;
    if (state.type === 'new' && state.formation.wanted > 1 && this.#options.seeds === undefined)
      this.#host.joiner.ask(address);
  }

  #addToRoster(formation: Formation, { instance, address, zone }: Omit<NodeLayout, 'id'>, done: () => void): void {
    const hasChanged = formation.add(instance, address);
    formation.noteZone(instance, zone);
    if (!hasChanged) return this.#finishIfComplete(done);
    const { roster, wanted } = formation;
    this.#host.local.persist([rosterRecord(roster)], () => {
      const name = nodeName(formation.find(instance)?.id ?? 0);
      const missing = formation.missing?.map(formatAddress).join(', ') ?? `${wanted - roster.length} more`;
      const progress = roster.length < wanted ? `, waiting for ${missing}` : '';
      this.#ports.logger.info(`${name} at ${formatAddress(address)} joined, ${roster.length} of ${wanted}${progress}`);
      this.#finishIfComplete(done);
    });
  }

  #finishIfComplete(done: () => void): void {
    const { local, joiner } = this.#host;
    const { state } = local;
    // The bootstrap waits while this node is checking whether it belongs to another cluster. A node with seeds never
    // stops checking, but need not wait, because its roster holds no seed that has data.
    const isInDoubt = this.#options.seeds === undefined && joiner.target !== undefined;
    const isReady = state.type === 'new' && state.formation.complete && !state.entering;
    if (!isReady || isInDoubt || this.#cancelListening !== undefined) return done();
    const layout = state.formation.computeLayout(state.clusterId);
    this.#host.enter(layout, local.identity.node, done);
  }
}
