/**
 * Answers the join requests of other nodes. A bootstrap node adds the sender to its roster; a member proposes the sender's new address,
 * or the replacement that it asks for, or notes a spare. Stateless.
 *
 * Invariant: a node whose binary is too old is rejected before its request changes anything.
 */
import type { CheckInState, ReplyBody } from '@kvorum/common';
import { clusterVersionOf } from '@kvorum/common';
import type { ControlPlane } from '../changes/control-plane.ts';
import { isRetired } from '../layout/roster.ts';
import type { CheckIn } from '../membership/formation.ts';
import type { NodeOptions } from '../node-options.ts';
import type { Bootstrap } from './bootstrap.ts';
import type { Joiner } from './join.ts';
import type { LocalNode } from './local-node.ts';
import { answerCheckIn, rejectOutdated } from './node-state.ts';

type AdmissionOptions = Pick<NodeOptions, 'seeds' | 'onRejected'>;

export class Admission {
  readonly #options: AdmissionOptions;
  readonly #local: LocalNode;
  readonly #joiner: Joiner;
  readonly #bootstrap: Bootstrap;
  readonly #control: ControlPlane;

  constructor(
    options: AdmissionOptions,
    local: LocalNode,
    joiner: Joiner,
    bootstrap: Bootstrap,
    control: ControlPlane,
  ) {
    this.#options = options;
    this.#local = local;
    this.#joiner = joiner;
    this.#bootstrap = bootstrap;
    this.#control = control;
  }

  onJoinRequest(request: CheckIn, reply: (body: ReplyBody) => void): void {
    const { state, identity, contacts } = this.#local;
    const outdated = rejectOutdated(state, request);
    if (outdated !== undefined) return reply(outdated);

    const { target } = this.#joiner;
    const isFromSelf = request.instance === identity.instance && contacts.isOwn(request.address);
    if (isFromSelf && state.type !== 'member' && this.#options.seeds !== undefined && target !== undefined) {
      return this.#options.onRejected(contacts.describeAlias(target));
    }

    if (state.type === 'new') return this.#bootstrap.onJoinRequest(state, request, reply);
    const isSameCluster = request.clusterId === undefined || request.clusterId === identity.clusterId;
    const refused = isSameCluster ? this.#updateLayout(request) : undefined;
    if (refused === undefined) reply(answerCheckIn(this.#local.state, request));
    else reply({ type: 'checked-in', clusterId: identity.clusterId, node: 0, state: refused });
  }

  /** Proposes the layout change that the request calls for, if any. Returns the refusal of a replacement. */
  #updateLayout({ instance, address, zone, replaces, volunteers }: CheckIn): CheckInState | undefined {
    const { groups } = this.#local;
    if (groups === undefined) return undefined;
    const isMember = groups.layout.nodes.some((node) => node.instance === instance);
    // A layout of cluster version 1 has no zones. The node records its own after the upgrade.
    const sender = { instance, address, ...(zone !== undefined && clusterVersionOf(groups.layout) >= 2 && { zone }) };
    if (!isMember && replaces !== undefined) return groups.replaceNode(replaces, sender);
    if (!isMember && (volunteers === true || isRetired(groups.layout, instance))) this.#control.onSpare(sender);
    groups.noteAddress(instance, address);
    return undefined;
  }
}
