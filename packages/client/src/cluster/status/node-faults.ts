/**
 * Names what is wrong with each node, from its own status and from what its peers say about it. Stateless.
 *
 * Invariant: a node gets one cause, the first that applies. A bad link is blamed on both its ends, unless one of them
 * has that fault on its other links too. The nodes of one machine share its links, so they count as one witness.
 */
import type { NodeId } from '@kvorum/common';
import { nodeName, parseAddress } from '@kvorum/common';
import type { NodeStatus, PeerStatus, Unchecked } from '@kvorum/common/internal';
import { canonicalHost, describeRebuild, fieldsOf, scrubStatusOf } from '@kvorum/common/internal';
import type { NodeAnswer } from './node-answer.ts';
import { awaitsRaise } from './old-version.ts';

/** @internal */
export interface NodeFault {
  readonly node: NodeId;
  readonly address: string;
  readonly cause: keyof typeof CAUSES;
  /** A sentence with the node, its address, the cause and the remedy. */
  readonly text: string;
}

/** Describes the fault of a node, or returns false if it does not have that fault. */
type Diagnosis = (node: NodeAnswer, peers: PeerReports, wallMs: number) => string | false;

const CAUSES = {
  down: ({ id, status }, peers) =>
    status === undefined &&
    peers.saying(id, (peer) => peer.refusesConnections === true).length > 0 &&
    'is down: its address refuses connections; start its server',
  silent: ({ id, status }, peers) =>
    status === undefined &&
    peers.saying(id, (peer) => peer.suspected !== true).length === 0 &&
    'does not answer: it is paused, down or cut off; check its process, machine and network',
  waiting: ({ status }) =>
    awaitsRaise(status) && 'serves nothing until the cluster version is raised; follow the warning about it',
  'damaged-file': ({ status }) =>
    scrubStatusOf(status?.raw['scrub']).damage.length > 0 && 'has a damaged file; check its disk',
  'full-disk': ({ status }) => status?.diskFull === true && 'has a full disk; free space there',
  'stalled-disk': ({ status }) =>
    status?.diskStalled === true &&
    'has a stalled disk: it hangs or is very slow; check the disk of its data directory',
  'slow-disk': ({ id, status }, peers) => {
    const { syncMs, peerSyncMs, readMs } = fieldsOf<NodeStatus['slowDisk']>(status?.raw['slowDisk']);
    const remedy = 'check the disk of its data directory';
    if (typeof readMs === 'number') return `has a slow disk: a read takes ${readMs} ms; ${remedy}`;
    if (typeof syncMs === 'number' && typeof peerSyncMs === 'number')
      return `has a slow disk: a sync takes ${syncMs} ms, against ${peerSyncMs} ms on most other nodes; ${remedy}`;
    return status === undefined && peers.finding(id, 'slow-disk').length > 0 && `has a slow disk; ${remedy}`;
  },
  'low-disk': ({ status }) => status?.diskLow === true && 'has a nearly full disk; free space there',
  lossy: ({ id }, peers) =>
    peers.isLossy(id) && 'often answers late; check its network for packet loss, and its CPU load',
  congested: ({ id }, peers) =>
    peers.agreeOn(id, 'flooded') && 'receives data too slowly; check the bandwidth of its network',
  'cut-off': ({ id }, peers) => peers.isCutOff(id) && 'is cut off from the other nodes; check its network and firewall',
  'link-cut': ({ id }, peers) => {
    const ends = peers.cutFrom(id).filter((other) => !peers.isCutOff(other) && !peers.isLossy(other));
    return ends.length > 0 && `has no link to ${ends.map(nodeName).join(', ')}; check the network between them`;
  },
  'lossy-link': ({ id }, peers) => {
    const ends = peers.mutual(id, (peer) => peer.impairment === 'erratic').filter((other) => !peers.isLossy(other));
    return ends.length > 0 && `has a slow or lossy link to ${ends.map(nodeName).join(', ')}; check it for packet loss`;
  },
  'recent-damage': ({ status }, _peers, wallMs) =>
    describeRebuild(scrubStatusOf(status?.raw['scrub']), wallMs) ?? false,
  recovering: ({ status }) =>
    status?.groups.some(({ learner }) => learner === true) === true &&
    'is recovering lost data, and does not vote until it has caught up; keep the other members running',
  unreachable: ({ status }) =>
    status === undefined && 'does not answer here, although other nodes reach it; check the network to it',
} satisfies Record<string, Diagnosis>;

/** @internal */
export function nodeFaults(answers: readonly NodeAnswer[], wallMs: number): NodeFault[] {
  const peers = new PeerReports(answers);
  return answers.flatMap((answer) => {
    const { id: node, address } = answer;
    for (const cause of Object.keys(CAUSES) as NodeFault['cause'][]) {
      const fault = CAUSES[cause](answer, peers, wallMs);
      if (fault !== false) return { node, address, cause, text: `${nodeName(node)} at ${address} ${fault}` };
    }
    return [];
  });
}

type Claim = (peer: Unchecked<PeerStatus>) => boolean;

/** Each node's host. Fewer than three hosts cannot outvote each other, so each node then counts as a machine. */
function machinesOf(answers: readonly NodeAnswer[]): ReadonlyMap<NodeId, string> {
  const hosts = new Map(answers.map(({ id, address }) => [id, canonicalHost(parseAddress(address)?.host ?? address)]));
  return new Set(hosts.values()).size >= 3 ? hosts : new Map(answers.map(({ id }) => [id, nodeName(id)]));
}

/** What the nodes that answer say about the others. */
class PeerReports {
  readonly #byReporter = new Map<NodeId, ReadonlyMap<unknown, Unchecked<PeerStatus>>>();
  readonly #machines: ReadonlyMap<NodeId, string>;

  constructor(answers: readonly NodeAnswer[]) {
    this.#machines = machinesOf(answers);
    for (const { id, status } of answers) {
      const { nodes } = fieldsOf<NodeStatus>(status?.raw);
      // A node that waits refuses the links of the previous release, so its suspicions say nothing about the network.
      if (!Array.isArray(nodes) || awaitsRaise(status)) continue;
      this.#byReporter.set(id, new Map(nodes.map(fieldsOf<PeerStatus>).map((peer) => [peer.id, peer])));
    }
  }

  /** The nodes that make this claim about `node`. */
  saying(node: NodeId, claim: Claim): NodeId[] {
    return [...this.#byReporter.keys()].filter((reporter) => this.#says(reporter, node, claim));
  }

  /** Those of them about which `node` claims the same. */
  mutual(node: NodeId, claim: Claim): NodeId[] {
    return this.saying(node, claim).filter((other) => this.#says(node, other, claim));
  }

  finding(node: NodeId, impairment: PeerStatus['impairment']): NodeId[] {
    return this.saying(node, (peer) => peer.impairment === impairment);
  }

  /** A restart makes only one side suspect the other. */
  cutFrom(node: NodeId): NodeId[] {
    return this.mutual(node, (peer) => peer.suspected === true);
  }

  isCutOff(node: NodeId): boolean {
    const cut = new Set(this.cutFrom(node));
    const remote = [...this.#byReporter.keys()].filter(
      (other) => this.#machines.get(other) !== this.#machines.get(node),
    );
    return remote.length > 0 && remote.every((other) => cut.has(other));
  }

  /** Whether several machines find the impairment. A single one may itself be at fault. */
  agreeOn(node: NodeId, impairment: PeerStatus['impairment']): boolean {
    return new Set(this.finding(node, impairment).map((reporter) => this.#machines.get(reporter))).size > 1;
  }

  isLossy(node: NodeId): boolean {
    return this.agreeOn(node, 'erratic');
  }

  #says(reporter: NodeId, node: NodeId, claim: Claim): boolean {
    const report = this.#byReporter.get(reporter)?.get(node);
    return reporter !== node && report !== undefined && claim(report);
  }
}
