/**
 * Connects a node whose only seed is a name to DNS, and chooses the address that it advertises there. The name itself leads to any
 * server, and a container's hostname is usually unknown to its peers, so the node advertises an IP address of this machine instead.
 */
import { BlockList, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isWildcard } from '@kvorum/common';
import { isValidFor } from './adapters/tls/certificate-names.ts';
import { lookupAll } from './adapters/websocket/open-websocket.ts';
import { createWsDialer } from './adapters/websocket/ws-dialer.ts';
import { readIdentity, readStoredLayout } from './core/membership/identity.ts';
import type { SeedNamePort } from './core/node-options.ts';
import type { NodeRecords } from './core/storage/storage-ports.ts';
import type { ServerFlags } from './flags.ts';
import type { NodeSecurity } from './node-security.ts';

/**
 * Opens the port of the seed name. `advertised` is the address that all parts of the server share; the port changes its host. Undefined
 * without a seed name.
 */
export function openSeedName(
  { seedName, host, advertise }: ServerFlags,
  advertised: { host: string },
  records: NodeRecords,
  security: NodeSecurity | undefined,
): SeedNamePort | undefined {
  if (seedName === undefined) return undefined;
  const name = seedName.address.host;
  const isChosen = advertise !== undefined && advertise.host !== name;
  const advertiseNear = (hosts: readonly string[]): void => {
    if (isChosen) return;
    const own = isWildcard(host) ? nearestHost(hosts, localHosts(hosts, host)) : host;
    if (own !== undefined && (security === undefined || isValidFor(security.certificates.current.certificate, own)))
      advertised.host = own;
  };
  // A member must start without DNS, which may also list its former address for a while.
  const node = readIdentity(records)?.node;
  const former = readStoredLayout(records)?.nodes.find(({ id }) => id === node)?.address.host;
  if (former !== undefined && (isIP(former) !== 0 || former === host)) advertiseNear([former]);
  const tls = security?.tls;
  return {
    dialer: createWsDialer(tls && { dial: (address, attempt) => tls.dial({ ...address, seedName: name }, attempt) }),
    mayBeSole: seedName.mayBeSole,
    resolve: (done) => lookupAll(name, done),
    advertiseNear,
  };
}

/** The addresses at which a server that listens on the wildcard is reachable. Loopback addresses count only if they are `wanted`. */
function localHosts(wanted: readonly string[], wildcard: string): readonly string[] {
  const external = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    // A link-local address needs a zone, which differs between machines.
    .flatMap(({ address, internal, scopeid }) => (internal || scopeid ? [] : address));
  const loopback = wanted.filter((each) => each.startsWith('127.') || each === '::1');
  return [...external, ...loopback].filter((each) => wildcard === '::' || isIP(each) === 4);
}

/** The candidate that shares the longest prefix with one of `hosts`, in the same address family. */
export function nearestHost(hosts: readonly string[], candidates: readonly string[]): string | undefined {
  for (let ignoredBits = 0; ignoredBits <= 128; ignoredBits += 1) {
    for (const [version, family, bits] of FAMILIES) {
      if (ignoredBits > bits) continue;
      const subnets = new BlockList();
      for (const each of hosts) if (isIP(each) === version) subnets.addSubnet(each, bits - ignoredBits, family);
      const found = candidates.find((each) => isIP(each) === version && subnets.check(each, family));
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

const FAMILIES = [
  [4, 'ipv4', 32],
  [6, 'ipv6', 128],
] as const;
