/**
 * Provides DNS lookups to a node whose only seed is a name, and chooses the address that the node advertises. The node
 * advertises an IP address of this machine, because the name may resolve to any server, and a container's hostname is
 * usually unknown to its peers.
 */
import { BlockList, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isWildcard } from '@kvorum/common';
import { isValidFor } from '../adapters/tls/certificate-names.ts';
import { lookupAll } from '../adapters/websocket/open-websocket.ts';
import { createWsDialer } from '../adapters/websocket/ws-dialer.ts';
import { readIdentity, readStoredLayout } from '../core/cluster/membership/identity.ts';
import type { SeedNamePort } from '../core/node/node-options.ts';
import type { NodeRecords } from '../core/storage/storage-ports.ts';
import type { ServerFlags } from '../config/flags.ts';
import type { NodeSecurity } from './node-security.ts';

/**
 * Creates the `SeedNamePort`, or returns undefined without a seed name. `advertised` is the address object that all
 * parts of the server share; the port changes its host in place.
 */
export function openSeedName(
  { seedName, host, advertise }: ServerFlags,
  advertised: { host: string },
  records: NodeRecords,
  security: NodeSecurity | undefined,
): SeedNamePort | undefined {
  if (seedName === undefined) return undefined;
  const name = seedName.address.host;
  const isSetByOperator = advertise !== undefined && advertise.host !== name;
  const advertiseNear = (hosts: readonly string[]): void => {
    if (isSetByOperator) return;
    const ownHost = isWildcard(host) ? nearestHost(hosts, localHosts(hosts, host)) : host;
    if (ownHost === undefined) return;
    if (security !== undefined && !isValidFor(security.certificates.current.certificate, ownHost)) return;
    advertised.host = ownHost;
  };
  // A member chooses its address from the stored layout. It must be able to start without DNS, and DNS may list its
  // former address for a while.
  const ownId = readIdentity(records)?.node;
  const storedNode = readStoredLayout(records)?.nodes.find(({ id }) => id === ownId);
  const formerHost = storedNode?.address.host;
  if (formerHost !== undefined && (isIP(formerHost) !== 0 || formerHost === host)) advertiseNear([formerHost]);
  const tls = security?.tls;
  return {
    dialer: createWsDialer(tls && { dial: (address, attempt) => tls.dial({ ...address, seedName: name }, attempt) }),
    mayBeSole: seedName.mayBeSole,
    lacksClusterSize: seedName.lacksClusterSize,
    resolve: (done) => lookupAll(name, done),
    advertiseNear,
  };
}

/**
 * The addresses at which a server that listens on the wildcard is reachable. Loopback addresses count only if they are
 * `wanted`.
 */
function localHosts(wanted: readonly string[], wildcard: string): readonly string[] {
  const interfaces = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  // Skip link-local addresses: they need a zone, which differs between machines.
  const external = interfaces.filter(({ internal, scopeid }) => !internal && !scopeid).map(({ address }) => address);
  const loopback = wanted.filter((each) => each.startsWith('127.') || each === '::1');
  return [...external, ...loopback].filter((each) => wildcard === '::' || isIP(each) === 4);
}

/** The candidate that shares the longest prefix with one of `hosts`, in the same address family. */
export function nearestHost(hosts: readonly string[], candidates: readonly string[]): string | undefined {
  for (let ignoredBits = 0; ignoredBits <= 128; ignoredBits += 1) {
    for (const { version, family, bits } of FAMILIES) {
      if (ignoredBits > bits) continue;
      const subnets = new BlockList();
      for (const each of hosts) {
        if (isIP(each) === version) subnets.addSubnet(each, bits - ignoredBits, family);
      }
      const found = candidates.find((each) => isIP(each) === version && subnets.check(each, family));
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

const FAMILIES = [
  { version: 4, family: 'ipv4', bits: 32 },
  { version: 6, family: 'ipv6', bits: 128 },
] as const;
