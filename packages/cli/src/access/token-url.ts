/**
 * The connection URL that `kvorum token create --url` prints. Stateless.
 */
import { isUtf8 } from 'node:buffer';
import type { Client } from '@kvorum/client';
import { formatConnectionUrl } from '@kvorum/client/internal';
import { isSameAddress } from '@kvorum/common';

interface NewToken {
  readonly token: string;
  readonly prefixes: readonly Uint8Array[];
}

/**
 * The URL begins with the servers that this client was given, because they are known to work, also through a proxy. The
 * other members follow, so that the URL works while those are down.
 */
export function urlOfToken({ token, prefixes }: NewToken, client: Client, caFile: string | undefined): string {
  const { servers, layout } = client;
  const members = layout?.nodes.map(({ address }) => address) ?? [];
  const others = members.filter((member) => !servers.some((server) => isSameAddress(server, member)));
  const addresses = [...servers, ...others];
  return formatConnectionUrl({ isTls: true, token, addresses, namespace: namespaceOf(prefixes), caFile });
}

/** A namespace is text, so a binary prefix has none. */
function namespaceOf([prefix, ...others]: readonly Uint8Array[]): string | undefined {
  return prefix !== undefined && others.length === 0 && isUtf8(prefix) ? Buffer.from(prefix).toString() : undefined;
}
