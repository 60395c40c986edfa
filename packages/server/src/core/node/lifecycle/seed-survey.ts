/**
 * Judges what the servers behind a seed name report. Stateless. A status is outside input.
 *
 * A cluster may form only if:
 * 1. The name gives exactly the cluster's size in addresses. IPv4 and IPv6 addresses are counted apart if they lead to
 *    the same servers.
 * 2. A different server answers at each of them, and advertises an address of its own.
 * 3. Every server is empty, and reports the same addresses and the same size.
 * 4. Rule 3 also holds for the servers that have left the name but still answer. One of them may be counting this node
 *    as its founder.
 */
import type { Address } from '@kvorum/common';
import { formatAddress, parseAddress } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import { fieldsOf, statusFieldsOf } from '@kvorum/common/internal';
import type { CallResult } from '../../cluster/peers/node-caller.ts';

export type SeedView = NonNullable<NodeStatus['seedView']>;

export interface SeedServer {
  /** Where the server answered, as "HOST:PORT". */
  readonly at: string;
  readonly instance: string;
  readonly advertised: Address;
  readonly clusterId: string;
  readonly isMember: boolean;
  /** The server's view of the seed name; undefined unless it is empty and waits behind one. */
  readonly view: SeedView | undefined;
}

export interface SeedSurvey {
  readonly name: Address;
  /** This node's view. Its addresses are sorted. */
  readonly view: SeedView;
  /** The servers that answered at the name's addresses, and at its former ones. */
  readonly servers: readonly SeedServer[];
  /** Why no server answered, by address. */
  readonly failures: ReadonlyMap<string, string>;
}

const LISTED_MAX = 8;
const QUOTE_LENGTH_MAX = 200;

/** Returns the server that gave this answer to a status request, or why there is none. */
export function readSeedServer(at: string, result: CallResult): SeedServer | string {
  if (result.type === 'failed') return result.reason.slice(0, QUOTE_LENGTH_MAX);
  if (result.type === 'refused') return result.message.slice(0, QUOTE_LENGTH_MAX);
  const json = result.type === 'status' ? result.json : '{}';
  const { instance, address, clusterId, state, seedView } = statusFieldsOf(json);
  const advertised = typeof address === 'string' ? parseAddress(address) : undefined;
  if (advertised === undefined || !isId(instance) || !isId(clusterId)) return 'it does not answer like a Kvorum server';
  if (state === 'stopping') return 'it is shutting down';
  return { at, instance, advertised, clusterId, isMember: state === 'member', view: readView(seedView) };
}

function isId(value: unknown): value is string {
  return typeof value === 'string' && /^[\x21-\x7e]{0,64}$/.test(value);
}

function readView(value: unknown): SeedView | undefined {
  const { addresses, clusterSize } = fieldsOf<SeedView>(value);
  if (!Array.isArray(addresses) || typeof clusterSize !== 'number') return undefined;
  const isAddress = (each: unknown): each is string => typeof each === 'string' && parseAddress(each) !== undefined;
  return { addresses: addresses.filter(isAddress), clusterSize };
}

/** The IPv4 addresses, and the IPv6 addresses. */
export function byFamily(addresses: readonly string[]): readonly (readonly string[])[] {
  return [addresses.filter((each) => !each.startsWith('[')), addresses.filter((each) => each.startsWith('['))];
}

/**
 * Returns the founders' advertised addresses, in the same order on every node, or why no cluster may form. All servers
 * must be empty.
 */
export function findFounders({ name, view, servers, failures }: SeedSurvey): readonly Address[] | string {
  const { addresses, clusterSize } = view;
  const families = byFamily(addresses);
  const candidates = [addresses, ...families].filter(({ length }) => length === clusterSize);
  const lookupSummary = `${name.host} gives ${describeAddresses(addresses)}`;
  if (candidates.length === 0 || families.some(({ length }) => length > clusterSize))
    return `${lookupSummary}, but a new cluster needs exactly ${clusterSize} (--cluster-size)`;
  if (candidates.every((each) => each.some((at) => failures.has(at)))) {
    const silent = addresses.filter((at) => failures.has(at)).map((at) => `${at} (${failures.get(at)})`);
    return `${lookupSummary}, but no server answers at ${list(silent)}`;
  }
  const listed = servers.filter(({ at }) => addresses.includes(at));
  const addressByInstance = new Map(listed.map((server) => [server.instance, server.advertised]));
  const founders = [...addressByInstance.values()];
  if (founders.length !== clusterSize) {
    const found = founders.length === 1 ? '1 data directory' : `${founders.length} data directories`;
    return `${lookupSummary}, but the servers there have ${found}, and a new cluster needs exactly ${clusterSize} (--cluster-size)`;
  }
  for (const { at, view: other = view } of servers) {
    if (other.clusterSize !== clusterSize)
      return `${at} has --cluster-size ${other.clusterSize}, and this node ${clusterSize}; give all the same`;
    if (other.addresses.join() !== addresses.join())
      return `${lookupSummary} here, but ${describeAddresses(other.addresses)} at ${at}`;
  }
  const texts = founders.map(formatAddress);
  const shared = texts.find((text, place) => texts.indexOf(text) !== place);
  if (shared !== undefined)
    return `several servers advertise ${shared}; give each an --advertise that leads to it alone, and that its certificate names if it has one`;
  return founders.sort((a, b) => (formatAddress(a) < formatAddress(b) ? -1 : 1));
}

function describeAddresses(addresses: readonly string[]): string {
  if (addresses.length === 0) return 'no address';
  return `${addresses.length} ${addresses.length === 1 ? 'address' : 'addresses'} (${list(addresses)})`;
}

function list(items: readonly string[]): string {
  const shown = items.slice(0, LISTED_MAX);
  if (items.length > LISTED_MAX) shown.push('...');
  return shown.join(', ');
}
