/**
 * Makes a member match its layout, by its replicas and its links to peers. In the other direction, it proposes the
 * configurations that this node's groups have reached and the layout lacks. Stateless.
 */
import type { Layout } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { establish } from '../../cluster/membership/established.ts';
import { reconcile } from '../../layout/reconcile.ts';
import type { HostOptions, HostPorts } from './host-options.ts';
import type { PeerDispatcher } from './peer-dispatch.ts';
import type { MemberComponents } from './member-components.ts';

type ApplierPorts = Pick<HostPorts, 'logger' | 'transport'>;
type ApplierOptions = Pick<HostOptions, 'self' | 'onLayout' | 'onDuplicate'>;

export class LayoutApplier {
  readonly #ports: ApplierPorts;
  readonly #options: ApplierOptions;
  readonly #host: MemberComponents;
  readonly #dispatcher: PeerDispatcher;

  constructor(ports: ApplierPorts, options: ApplierOptions, host: MemberComponents, dispatcher: PeerDispatcher) {
    this.#ports = ports;
    this.#options = options;
    this.#host = host;
    this.#dispatcher = dispatcher;
  }

  onAdopted(layout: Layout, former: Layout): void {
    const { set, learning, balancer, features } = this.#host;
    set.adopt(layout);
    learning.onLayout(former, layout);
    balancer.onLayout(former, layout);
    features.onLayout();
    this.connect(layout);
    this.#ports.logger.info(`the layout has epoch ${layout.epoch} now`);
    this.#options.onLayout(layout, () => set.onDurable(layout), former);
    this.proposeConfigurations();
  }

  /** Points the transport and the heartbeats at the nodes of the layout. */
  connect(layout: Layout): void {
    const { self } = this.#options;
    const { liveness, heartbeats } = this.#host;
    // The members refuse links from a removed node.
    const isNamed = this.#host.layout().nodes.some(({ id }) => id === self);
    const plan = isNamed ? reconcile([], layout, self) : { peers: [], partners: [] };
    liveness.setPeers(plan);
    this.#ports.transport.setPeers(self, layout.clusterId, plan.peers, {
      onFrame: this.#dispatcher.onFrame.bind(this.#dispatcher),
      onLinked: (peer) => heartbeats.onLinked(peer),
      onEnded: (peer) => heartbeats.onEnded(peer),
      onProgress: (peer, direction) => heartbeats.onProgress(peer, direction),
      onDuplicate: (peer, evidence) => this.#options.onDuplicate(`${nodeName(peer)} reports that ${evidence}`),
    });
  }

  /** Proposes the configurations that this node leads and the layout lacks. */
  proposeConfigurations(): void {
    const { set, router } = this.#host;
    const request = establish(this.#host.layout(), set.replicas);
    if (request !== undefined) router.submitInternal(request, { reply: () => undefined });
  }

  /** Repeats a proposal that was lost, or that a concurrent change has defeated. */
  onHeartbeatRound(): void {
    this.proposeConfigurations();
  }
}
