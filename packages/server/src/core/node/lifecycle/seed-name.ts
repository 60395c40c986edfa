/**
 * Finds the cluster of a node whose only seed is a name for several servers, such as a headless Service. Each survey
 * resolves the name and asks every address for its status. If a server there has a cluster, the node asks to join it.
 * If seed-survey.ts allows a new cluster, its founders take the place of a list of seeds in formation.ts. Members use
 * the surveys to find peers that have moved.
 *
 * State: the latest view, and the servers that have answered. Invariants: one survey runs at a time; an empty node
 * bootstraps, or asks to be counted, only while its latest survey allows that; it ends its bootstrap in the turn in
 * which it reports another view.
 */
import type { Address, CancelTimer, Timings } from '@kvorum/common';
import { formatAddress, isHost, NODES_MAX, parseAddress } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import { Formation } from '../../cluster/membership/formation.ts';
import type { NodeOptions, NodePorts, SeedNamePort } from '../node-options.ts';
import { NodeCaller } from '../../cluster/peers/node-caller.ts';
import { randomId } from '../../support/random-id.ts';
import type { Bootstrap } from './bootstrap.ts';
import type { Joiner } from './join.ts';
import type { LocalNode } from './local-node.ts';
import type { SeedServer, SeedSurvey, SeedView } from './seed-survey.ts';
import { byFamily, findFounders, readSeedServer } from './seed-survey.ts';

type Ports = Pick<NodePorts, 'clock' | 'random' | 'logger'>;

export interface SeedNameHost {
  readonly local: LocalNode;
  readonly joiner: Joiner;
  readonly bootstrap: Bootstrap;
  readonly timings: Timings;
}

const SURVEY_PAUSE_MS = 500;
/** The pause between surveys for a member or spare that reaches its cluster. */
const IDLE_PAUSE_MS = 30_000;
/** How long a member's last dial keeps a new cluster from forming. Members redial more often than this. */
const CALLER_SILENCE_MS = 5000;
/** The most addresses that are surveyed: more than the largest cluster has, in both families. */
const ADDRESSES_MAX = 2 * NODES_MAX + 1;

export class SeedName {
  readonly #ports: Ports;
  readonly #port: SeedNamePort;
  readonly #options: NodeOptions;
  readonly #host: SeedNameHost;
  readonly #name: Address;
  readonly #caller: NodeCaller;
  /** The instance that last answered at each address, while this node was empty. */
  readonly #instanceByAddress = new Map<string, string>();
  #view: SeedView;
  #problem: string | undefined;
  #mayBeSole: boolean;
  /** Identifies the view and the founders of this node's bootstrap. */
  #bootstrapKey = '';
  #surveyedMs = -Infinity;
  #lastCall: { readonly from: Address; readonly atMs: number } | undefined;
  #cancelTimer: CancelTimer | undefined;

  constructor(ports: Ports, port: SeedNamePort, options: NodeOptions, host: SeedNameHost) {
    this.#ports = ports;
    this.#port = port;
    this.#options = options;
    this.#host = host;
    this.#name = host.local.contacts.seedName as Address;
    this.#caller = new NodeCaller({ clock: ports.clock, dialer: port.dialer }, host.timings.checkInAnswerMsMax);
    this.#view = { addresses: [], clusterSize: options.clusterSize };
    this.#mayBeSole = port.mayBeSole;
    if (host.local.storedLayout === undefined) this.#problem = `the lookup of ${this.#name.host} has not finished yet`;
  }

  /** Why the node has no cluster to ask; undefined if it has one. */
  get problem(): string | undefined {
    return this.#host.local.knownLayout === undefined ? this.#problem : undefined;
  }

  get status(): Pick<NodeStatus, 'seedView'> {
    return this.#mayBeFounder() ? { seedView: this.#view } : {};
  }

  #mayBeFounder(): boolean {
    return this.#host.local.isEmpty && this.#options.replaces === undefined;
  }

  start(): void {
    const { local, joiner } = this.#host;
    const isIdle = local.role === 'spare' ? joiner.problem === undefined : local.groups?.healthy === true;
    if (isIdle && this.#ports.clock.monotonicMs() - this.#surveyedMs < IDLE_PAUSE_MS) return this.#scheduleSurvey();
    this.#port.resolve((hosts, failure) => {
      if (local.state.type === 'stopping') return;
      const validHosts = new Set(hosts.filter(isHost));
      const addresses = [...validHosts].map((host) => formatAddress({ ...this.#name, host }));
      addresses.sort();
      this.#survey(addresses.slice(0, ADDRESSES_MAX), (survey) => {
        this.#surveyedMs = this.#ports.clock.monotonicMs();
        this.#scheduleSurvey();
        this.#onSurvey(survey, failure);
      });
    });
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#caller.stop();
  }

  /**
   * Records that a member has dialled this node as its peer. No new cluster forms while that member keeps dialling,
   * because the seed name may omit it. This node does not join the member's cluster either, because an unrelated
   * cluster may have had a node at this IP address.
   */
  onPeerCall(from: Address): void {
    this.#lastCall = { from, atMs: this.#ports.clock.monotonicMs() };
  }

  #scheduleSurvey(): void {
    this.#cancelTimer = this.#ports.clock.setTimer(SURVEY_PAUSE_MS, () => this.start());
  }

  #survey(addresses: readonly string[], done: (survey: SeedSurvey) => void): void {
    const asked = [...new Set([...addresses, ...this.#instanceByAddress.keys()])];
    const answers = new Map<string, SeedServer>();
    const failures = new Map<string, string>();
    const finishIfComplete = (): void => {
      if (answers.size + failures.size < asked.length) return;
      // A former address may belong to a server of an unrelated cluster by now.
      const servers = asked
        .flatMap((at) => answers.get(at) ?? [])
        .filter(({ at, instance }) => addresses.includes(at) || this.#instanceByAddress.get(at) === instance);
      done({ name: this.#name, view: { ...this.#view, addresses }, servers, failures });
    };
    for (const at of asked) {
      this.#caller.call(parseAddress(at) as Address, { type: 'status' }, (result) => {
        const server = readSeedServer(at, result);
        if (typeof server === 'string') failures.set(at, server);
        else answers.set(at, server);
        finishIfComplete();
      });
    }
    if (asked.length === 0) finishIfComplete();
  }

  #onSurvey(survey: SeedSurvey, lookupFailure: string | undefined): void {
    const { local, joiner } = this.#host;
    const { servers, view } = survey;
    // The node is persisting its first layout.
    if (isEntering(local) && local.storedLayout === undefined) return;
    const others = servers.filter(({ instance }) => instance !== local.identity.instance);
    this.#view = view;
    this.#rememberInstances(servers);
    if (local.groups === undefined && !isEntering(local)) this.#chooseOwnAddress(survey, others);
    const nonEmpty = others.filter((server) => server.view === undefined);
    if (!this.#mayBeFounder() || nonEmpty.length > 0) this.#join(nonEmpty);
    else if (lookupFailure !== undefined) this.#wait(`${this.#name.host} cannot be resolved (${lookupFailure})`);
    else this.#tryToForm(survey);
    if (local.groups?.healthy !== true && local.state.type !== 'new' && !isEntering(local)) joiner.startIfIdle();
  }

  #rememberInstances(servers: readonly SeedServer[]): void {
    if (!this.#mayBeFounder()) return this.#instanceByAddress.clear();
    for (const { at, instance } of servers) this.#instanceByAddress.set(at, instance);
    // Evict the oldest addresses first.
    for (const at of this.#instanceByAddress.keys()) {
      if (this.#instanceByAddress.size > ADDRESSES_MAX) this.#instanceByAddress.delete(at);
    }
  }

  /** Makes this node advertise an address of its own, once the name is known to resolve to several servers. */
  #chooseOwnAddress({ view: { addresses }, servers }: SeedSurvey, others: readonly SeedServer[]): void {
    const own = servers.filter((server) => !others.includes(server) && addresses.includes(server.at));
    const isShared = own.length < addresses.length && byFamily(addresses).some(({ length }) => length > 1);
    if (isShared || others.length > 0) this.#mayBeSole = false;
    // A name with one address may be that of a single member, and a node that joins it keeps its hostname.
    const isNeeded = own.length > 0 || isShared || this.#host.local.contacts.isOwn(this.#name);
    if (this.#mayBeSole || !isNeeded) return;
    const near = own.length > 0 ? own.map(({ at }) => at) : addresses;
    this.#port.advertiseNear(near.map((at) => (parseAddress(at) as Address).host));
  }

  /** Directs join requests to the non-empty servers, unless they belong to several clusters and none is this node's. */
  #join(nonEmpty: readonly SeedServer[]): void {
    const { local } = this.#host;
    const { clusterId } = local.identity;
    const name = this.#name.host;
    const members = nonEmpty.filter(({ isMember }) => isMember);
    const clusters = new Set(members.map((member) => member.clusterId));
    const isMember = local.storedLayout !== undefined || local.groups !== undefined;
    if (isMember) clusters.add(clusterId);
    if (clusters.size > 1) {
      const facts = `${name} leads to members of ${clusters.size} separate clusters (${[...clusters].sort().join(', ')})`;
      const problem = `${facts}, which share no data; back up each of them before you change or stop any`;
      if (!clusters.has(clusterId)) return this.#wait(problem);
      this.#report(problem, 'error');
    } else if (members.length > 0 || isMember) {
      this.#problem = undefined;
    } else if (nonEmpty[0] === undefined) {
      this.#report(`no member of a cluster answers at ${name}, and ${this.#whyNoFounder()}`);
    } else {
      this.#report(
        `no member answers at ${name} yet, and no new cluster forms because ${nonEmpty[0].at} has data or other seeds`,
      );
    }
    this.#endBootstrap();
    let contacts: readonly SeedServer[] = members;
    if (clusters.size === 0) contacts = nonEmpty;
    else if (clusters.has(clusterId)) contacts = members.filter((member) => member.clusterId === clusterId);
    local.contacts.setFound(contacts.map(({ advertised }) => advertised));
  }

  #whyNoFounder(): string {
    const { clusterId } = this.#host.local.identity;
    return this.#options.replaces === undefined ? `this node waits for cluster ${clusterId}` : '--replace needs one';
  }

  /** If the survey allows a new cluster, this node bootstraps it as the first founder, or else asks that founder. */
  #tryToForm(survey: SeedSurvey): void {
    const { local } = this.#host;
    const { address, clusterSize } = this.#options;
    const isSelf = ({ instance }: SeedServer): boolean => instance === local.identity.instance;
    const call = this.#lastCall;
    if (call !== undefined && this.#ports.clock.monotonicMs() - call.atMs < CALLER_SILENCE_MS) {
      const caller = `${formatAddress(call.from)}, which ${this.#name.host} does not lead to,`;
      return this.#wait(`no new cluster forms while ${caller} dials this address as a member of an existing cluster`);
    }
    if (this.#port.lacksClusterSize)
      return this.#wait('no new cluster forms without --cluster-size; give every node the number of initial nodes');
    if (this.#mayBeSole && clusterSize === 1 && survey.servers.some(isSelf)) {
      this.#problem = undefined;
      return this.#bootstrap([address]);
    }
    const founders = findFounders(survey);
    if (typeof founders === 'string') return this.#wait(founders);
    const isListed = survey.servers.some((server) => isSelf(server) && survey.view.addresses.includes(server.at));
    if (!isListed)
      return this.#wait(
        `${this.#name.host} does not list this node, which joins as a spare once the cluster is formed`,
      );
    this.#problem = undefined;
    const first = founders[0] ?? address;
    if (local.contacts.isOwn(first)) return this.#bootstrap(founders);
    this.#endBootstrap();
    local.contacts.setFound([first]);
    this.#problem = this.#host.joiner.problem ?? `waiting for ${formatAddress(first)} to form the cluster`;
  }

  #bootstrap(seeds: readonly Address[]): void {
    const { local, bootstrap } = this.#host;
    const key = [...this.#view.addresses, ...seeds.map(formatAddress)].join();
    if (local.state.type === 'new' && key === this.#bootstrapKey) return;
    this.#bootstrapKey = key;
    const { partitions, protocol, replication } = this.#options;
    const formation = new Formation(
      {
        seeds,
        clusterSize: seeds.length,
        partitions,
        replication: Math.min(replication, seeds.length),
        ...(protocol !== undefined && { protocol }),
      },
      [],
    );
    local.contacts.setFound([]);
    local.beginBootstrap(randomId(this.#ports.random), formation);
    local.persistIdentity([], () => undefined);
    bootstrap.start(formation);
  }

  #wait(problem: string): void {
    this.#endBootstrap();
    this.#host.local.contacts.setFound([]);
    this.#report(problem);
  }

  #endBootstrap(): void {
    const { local } = this.#host;
    if (local.state.type === 'new' && local.isEmpty) local.endBootstrap(this.#name);
  }

  #report(problem: string, level: 'warn' | 'error' = 'warn'): void {
    const message = level === 'warn' ? `waiting: ${problem}` : problem;
    if (problem !== this.#problem) this.#ports.logger[level](message);
    this.#problem = problem;
  }
}

function isEntering({ state }: LocalNode): boolean {
  return 'entering' in state && state.entering;
}
