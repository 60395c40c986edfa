/**
 * This node's identity and its role in the cluster, loaded from the node records. Bootstrap, join and recovery change
 * them only through this class.
 *
 * State: the identity and the `NodeState`. Invariants: at most one transition to member or spare is in flight; a write
 * that completes after the node has stopped calls nobody back.
 */
import type { Address, Layout, Logger, NodeId } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import { needsRaise } from '@kvorum/common/internal';
import type { HostedGroups } from '../member/hosted-groups.ts';
import { describeWait } from '../../layout/cluster-version.ts';
import { removalOf } from '../../layout/roster.ts';
import { Formation } from '../../cluster/membership/formation.ts';
import type { Identity } from '../../cluster/membership/identity.ts';
import type { ThisNode } from '../../cluster/membership/member.ts';
import type { NodeOptions, NodePorts } from '../node-options.ts';
import type { NodeRecord, NodeRecords } from '../../storage/storage-ports.ts';
import { Contacts } from './contacts.ts';
import {
  checkIsSameNode,
  identityRecord,
  readIdentity,
  readRoster,
  readSpareLayout,
  readStoredLayout,
} from '../../cluster/membership/identity.ts';
import { randomId } from '../../support/random-id.ts';
import type { NodeState } from './node-state.ts';

type LocalPorts = Pick<NodePorts, 'nodeRecords' | 'random' | 'logger' | 'seedName'>;

export class LocalNode implements ThisNode {
  readonly contacts: Contacts;
  /** The layout that was on disk at startup. A node that has one restarts as a member. */
  readonly storedLayout: Layout | undefined;
  /** The layout that the node last saw as a spare, before this start. */
  readonly spareLayout: Layout | undefined;
  readonly #records: NodeRecords;
  readonly #options: NodeOptions;
  #identity: Identity;
  #state: NodeState;

  /** Throws CorruptRecord or UnknownFormat if the records are unusable. */
  constructor(ports: LocalPorts, options: NodeOptions) {
    this.contacts = new Contacts(options, ports.seedName !== undefined);
    this.#records = ports.nodeRecords;
    this.#options = options;
    const known = readIdentity(ports.nodeRecords);
    this.#identity = known
      ? { ...known, incarnation: known.incarnation + 1 }
      : { instance: randomId(ports.random), clusterId: '', node: 0, incarnation: 1 };
    this.storedLayout = readStoredLayout(ports.nodeRecords);
    this.spareLayout = readSpareLayout(ports.nodeRecords);
    if (this.storedLayout !== undefined) checkIsSameNode(this.#identity, this.storedLayout);
    this.#state = this.storedLayout === undefined ? this.#stateWithoutLayout(ports) : this.#restarting();
  }

  get identity(): Identity {
    return this.#identity;
  }

  get state(): NodeState {
    return this.#state;
  }

  /**
   * A member that was removed from the layout has the role of a spare. It still receives layouts, and may be added
   * again.
   */
  get role(): NodeState['type'] {
    const state = this.#state;
    return state.type === 'member' && !state.groups.isNamed ? 'spare' : state.type;
  }

  /**
   * Whether the node was removed, and only an operator may add it again. A node that self-healing removed is a spare
   * instead.
   */
  get isRemoved(): boolean {
    const { groups } = this;
    return groups?.isNamed === false && removalOf(groups.layout, this.#identity.instance) !== 'dead';
  }

  /**
   * Whether self-healing may make this node a member: it never was one, or self-healing removed it and its replicas are
   * gone.
   */
  get mayVolunteer(): boolean {
    const { groups } = this;
    if (groups === undefined) return this.#identity.node === 0;
    return !groups.isNamed && !this.isRemoved && !groups.hasLeftovers;
  }

  /** The groups that the node hosts; undefined unless it is a member. */
  get groups(): HostedGroups | undefined {
    return this.#state.type === 'member' ? this.#state.groups : undefined;
  }

  /** The layout of a member or a spare. Both can tell clients where the members are. */
  get knownLayout(): Layout | undefined {
    return this.#state.type === 'spare' ? this.#state.layout : this.groups?.layout;
  }

  /** Why the node serves no data, if its layout needs the raise of the cluster version. */
  get awaitedRaise(): string | undefined {
    const layout = this.knownLayout;
    return layout !== undefined && needsRaise(layout) ? describeWait(layout) : undefined;
  }

  /** Binds the node to a cluster; `node` is 0 if it only waits for that cluster. The caller persists the identity. */
  assignId(clusterId: string, node: NodeId): void {
    this.#identity = { ...this.#identity, clusterId, node };
  }

  /**
   * Begins the transition to member or spare. Returns false if one is in flight, or if the node is a member or has
   * stopped.
   */
  beginTransition(): boolean {
    const state = this.#state;
    if (state.type === 'member' || state.type === 'stopping' || state.entering) return false;
    this.#state = { ...state, entering: true };
    return true;
  }

  /** Takes a member out of service until it restarts with this identity. The caller persists the identity. */
  beginRestart(identity: Identity): void {
    this.#identity = identity;
    this.#state = this.#restarting();
  }

  become(state: Extract<NodeState, { type: 'member' | 'spare' | 'stopping' }>): void {
    this.#state = state;
  }

  /** Whether the node has never seen a cluster's layout, and is not about to persist one. */
  get isEmpty(): boolean {
    const state = this.#state;
    const isWaiting = (state.type === 'new' || state.type === 'joining') && !state.entering;
    return isWaiting && this.spareLayout === undefined;
  }

  /** Makes an empty node the bootstrap node of a cluster with this ID. The caller persists the identity. */
  beginBootstrap(clusterId: string, formation: Formation): void {
    this.assignId(clusterId, 1);
    this.#state = { type: 'new', clusterId, formation, entering: false };
  }

  /** Ends the bootstrap of an empty node. Its cluster ID is never used again. */
  endBootstrap(bootstrap: Address): void {
    this.assignId('', 0);
    this.#state = { type: 'joining', bootstrap, entering: false };
  }

  persist(records: readonly NodeRecord[], done: () => void): void {
    this.#records.write(records, () => {
      if (this.#state.type !== 'stopping') done();
    });
  }

  /** Persists the identity in one write with `others`. */
  persistIdentity(others: readonly NodeRecord[], done: () => void): void {
    this.persist([identityRecord(this.#identity), ...others], done);
  }

  /** The state of a member until its new incarnation is durable. */
  #restarting(): NodeState {
    return { type: 'joining', bootstrap: this.#options.address, entering: true };
  }

  /** Decides whether the node joins a cluster or bootstraps one. */
  #stateWithoutLayout({ random, logger }: LocalPorts): NodeState {
    const { join, seeds } = this.#options;
    const bootstrap = this.contacts.bootstrap ?? this.#memberAwaitedAlone();
    const wasBootstrapping = this.#identity.node !== 0;
    const storedRoster = wasBootstrapping ? readRoster(this.#records) : undefined;
    const roster = storedRoster ?? [];
    if (bootstrap !== undefined && (roster.length <= 1 || join === undefined)) {
      if (wasBootstrapping) this.#abandonBootstrap(bootstrap, logger);
      return { type: 'joining', bootstrap, entering: false };
    }
    if (join !== undefined) {
      logger.warn(
        `-s is ignored: this node is bootstrapping cluster ${this.#identity.clusterId}, and ${roster.length - 1} other nodes ` +
          'have joined it; to join another cluster, stop those nodes too, and give each an empty --data-dir',
      );
    }
    // With seeds the roster starts empty, because some seeds may be waiting for another cluster by now.
    const resumes = wasBootstrapping && seeds === undefined;
    const clusterId = resumes ? this.#identity.clusterId : randomId(random);
    const formation = new Formation(this.#options, resumes ? roster : []);
    return { type: 'new', clusterId, formation, entering: false };
  }

  /** A lone node that has become a spare stays one, although its command line names no member. */
  #memberAwaitedAlone(): Address | undefined {
    if (this.#options.clusterSize > 1 || this.spareLayout?.clusterId !== this.#identity.clusterId) return undefined;
    return this.spareLayout.nodes.find(({ address }) => !this.contacts.isOwn(address))?.address;
  }

  #abandonBootstrap(target: Address, logger: Logger): void {
    this.assignId('', 0);
    const flag = this.#options.join === undefined ? '--seeds' : '-s';
    logger.warn(`this node abandons its unfinished bootstrap and joins ${formatAddress(target)}, as ${flag} requests`);
  }
}
