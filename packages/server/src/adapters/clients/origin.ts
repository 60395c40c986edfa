/**
 * Who is at the other end of a client connection, and whose share the connection counts against. Stateless.
 *
 * Invariant: what a client says about itself, its name and a forwarded address, divides only the share of its own token
 * and host. The exception is a client with an admin's rights.
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { Credential, Role } from '@kvorum/common';
import type { ClientGroup, Holder } from '@kvorum/common/internal';
import { CLIENT_NAME_HEADER, clientNameProblem, ownClientNames } from '@kvorum/common/internal';
import type { Refusal } from '../http/origin-check.ts';

export interface TokenDirectory {
  tokenOf(credential: Credential): { readonly name: string; readonly role: Role } | undefined;
}

/** The credential and the self-description that a connection presents. */
export interface Claim {
  readonly credential: Credential;
  readonly protocol: Exclude<ClientGroup['protocol'], 'gateway'>;
  /** The client's name; empty if it gave none, like `forwardedFor`. */
  readonly name: string;
  readonly forwardedFor: string;
}

export interface Origin extends Pick<ClientGroup, 'token' | 'address' | 'via' | 'name' | 'protocol'> {
  readonly credentialId: string;
  /** Whether the credential is an admin token or a node certificate. */
  readonly isAdmin: boolean;
  readonly holder: Holder;
}

/**
 * The first character of a holder's first key. The operator's tools have a share apart from the applications that use
 * their token.
 */
export const priorities = { application: '0', admin: '1', operator: '2' } as const;

const OWN_NAMES: readonly string[] = Object.values(ownClientNames);
/** The longest IPv6 address, with a zone. */
const ADDRESS_LENGTH_MAX = 64;

export function claimOf(
  { headers }: IncomingMessage,
  credential: Credential,
  protocol: Claim['protocol'],
): Claim | Refusal {
  const { [CLIENT_NAME_HEADER]: header, 'x-forwarded-for': hops } = headers as Partial<Record<string, string>>;
  const name = header === undefined ? '' : decodeName(header);
  const problem = name === '' ? undefined : clientNameProblem(name);
  if (problem !== undefined) return { status: 400, reason: `the header Kvorum-Client-Name ${problem}` };
  // The nearest proxy has written the last entry.
  const hop = hops?.slice(hops.lastIndexOf(',') + 1).trim();
  const isAddress = hop !== undefined && hop.length <= ADDRESS_LENGTH_MAX && isIP(hop) !== 0;
  return { credential, protocol, name, forwardedFor: isAddress ? hop : '' };
}

function decodeName(header: string): string {
  const text = Buffer.from(header, 'latin1').toString();
  try {
    return decodeURIComponent(text);
  } catch {
    // A name such as "50%" was not encoded.
    return text;
  }
}

export function isSameClaim(a: Claim, b: Claim): boolean {
  const isSameCredential = credentialIdOf(a.credential) === credentialIdOf(b.credential);
  return isSameCredential && a.protocol === b.protocol && a.name === b.name && a.forwardedFor === b.forwardedFor;
}

export function credentialIdOf(credential: Credential): string {
  return credential.type === 'token' ? credential.hash : credential.type;
}

export function originOf(claim: Claim, remoteAddress: string, tokens: TokenDirectory | undefined): Origin {
  const { credential, forwardedFor } = claim;
  const token = tokens?.tokenOf(credential);
  const credentialId = credentialIdOf(credential);
  const isAdmin = credential.type === 'node' || token?.role === 'admin';
  // A node that admits a client without a token lets it do everything.
  const isOperator = (isAdmin || credential.type === 'anonymous') && OWN_NAMES.includes(claim.name);
  const priority = priorities[isOperator ? 'operator' : isAdmin ? 'admin' : 'application'];
  const host = withoutMapping(remoteAddress);
  const [address, via] = forwardedFor === '' ? [host, ''] : [withoutMapping(forwardedFor), host];
  const isGateway = claim.protocol === 'websocket' && claim.name === ownClientNames.gateway;
  const [protocol, name] = isGateway ? (['gateway', ''] as const) : [claim.protocol, claim.name];
  return {
    token: credential.type === 'node' ? '(node)' : (token?.name ?? ''),
    address,
    via,
    name,
    protocol,
    credentialId,
    isAdmin,
    holder: [priority + credentialId, host, `${protocol} ${forwardedFor} ${name}`],
  };
}

/** Removes the prefix with which a socket that listens on IPv6 reports IPv4 addresses. */
function withoutMapping(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/i, '');
}
