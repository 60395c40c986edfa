/**
 * Validates the names that go into certificates. A host also names a folder.
 */
import { isIP } from 'node:net';
import { isHost, isWildcard, parseAddress } from '@kvorum/common';
import { FILES } from './files.ts';
import { SetupError } from './setup-error.ts';

const NAMES_MAX = 1000;
const DNS_NAME = /^\w[\w-]{0,62}(?:\.\w[\w-]{0,62})*$/;

/** Drops repeated hosts: nodes on one host share its folder. */
export function checkHosts(hosts: readonly string[]): string[] {
  if (hosts.length === 0) throw new SetupError('name at least one host, for example --hosts db-1,db-2,db-3');
  return distinct(hosts).map((host) => {
    if (Object.values(FILES).includes(host.toLowerCase())) {
      throw new SetupError(`the host ${host} has the name of a file in the security directory; use another name`);
    }
    if (host.startsWith('*.')) throw new SetupError(`${quote(host)} is a wildcard; list it in --alt-names`);
    return checkName(host);
  });
}

/** An alternative name may be a wildcard, such as *.db.example. */
export function checkAltNames(names: readonly string[]): string[] {
  return distinct(names).map((name) => {
    const domain = /^\*\.(.*)/s.exec(name)?.[1];
    if (domain === undefined) return checkName(name);
    if (isDnsName(domain) && domain.includes('.')) return name;
    throw new SetupError(`${quote(name)} is not a valid wildcard; it needs two labels after "*.", as in *.db.example`);
  });
}

export function distinct(names: readonly string[]): string[] {
  if (names.length > NAMES_MAX) throw new SetupError(`no more than ${NAMES_MAX} names`);
  return names.filter(
    (name, index) => names.findIndex((other) => other.toLowerCase() === name.toLowerCase()) === index,
  );
}

function checkName(text: string): string {
  const name = /^\[(.*:.*)\]$/.exec(text)?.[1] ?? text;
  if (isWildcard(name)) {
    throw new SetupError(`${name} is a listen address; name the host as clients and peers reach it`);
  }
  if (isIP(name) === 0 ? isDnsName(name) : isHost(name)) return name;
  const address = parseAddress(name);
  throw new SetupError(
    address === undefined
      ? `${quote(name)} is not a host name or an IP address, such as db-1.example or 10.0.0.1`
      : `${name} has a port, but a certificate is valid for all ports of a host; write ${address.host}`,
  );
}

/** A name that ends in a number is a mistyped IPv4 address. */
const isDnsName = (name: string): boolean => isHost(name) && DNS_NAME.test(name) && !/(?:^|\.)\d+$/.test(name);

const quote = (text: string): string => JSON.stringify(text);
