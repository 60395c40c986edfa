/**
 * Explains why a client and a server share no client protocol, in terms of their releases. A joining node is a client
 * too. Stateless.
 */
import { readPhrase } from '../errors/error-texts.ts';
import { clientProtocols } from './negotiation.ts';

/** Release 0.1 speaks protocol 10, and each later release has added one version. */
function releaseOf(protocolVersion: number): string {
  return `0.${Math.max(0, protocolVersion - 9)}`;
}

const THIS_RELEASE = releaseOf(clientProtocols.max);
const OLDEST_RELEASE = releaseOf(clientProtocols.min);

/**
 * The body of a server's refusal, for a client whose newest protocol is `offered`. Released clients show a body only
 * if it is ASCII, has at most 200 characters, and lacks the words "speaks client protocol" and "TLS".
 *
 * @internal
 */
export function describeClientMismatch(offered: number): string {
  const server = `this server runs release ${THIS_RELEASE}`;
  if (offered > clientProtocols.max)
    return `${server}, which is too old for a client of release ${releaseOf(offered)}; upgrade the server`;
  const client = `a client or node of release ${releaseOf(offered)}`;
  return `${server}, which does not accept ${client}; upgrade it to ${OLDEST_RELEASE} or later`;
}

/** Rewords the refusal of a server that is too old to name releases. Returns undefined for any other text. @internal */
export function describeOldServer(refusal: string): string | undefined {
  const newest = readPhrase(refusal, 'newest-protocol');
  if (newest === undefined || Number(newest) >= clientProtocols.min) return undefined;
  const release = releaseOf(Number(newest));
  const remedy =
    release === '0.0'
      ? 'move its data into a new cluster with "kvorum migrate"'
      : `upgrade the server to ${OLDEST_RELEASE} or later`;
  return `the server runs release ${release}, which is too old for a client of release ${THIS_RELEASE}; ${remedy}`;
}
