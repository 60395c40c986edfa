/**
 * Produces the body of `GET /ui/api/clients`. Viewers share nothing, because each node decides what a token may see.
 * Stateless.
 */
import type { Client } from '@kvorum/client';
import { clientsOf } from '@kvorum/client/internal';
import { busiestFirst } from '@kvorum/common/internal';
import type { ClientRow, ClientsView } from './view/clients-view.ts';

const ROWS_MAX = 10;
const TIMEOUT_MS = 3000;

/** Lists the busiest clients of all nodes. `client` acts as the viewer. @internal */
export async function busiestClients(client: Client): Promise<ClientsView> {
  const nodes = await clientsOf(client, {}, { timeoutMs: TIMEOUT_MS });
  const rows = nodes.flatMap(({ node, groups }) => groups.map((group) => ({ node, ...group })));
  const clients = withoutDuplicates(rows).sort(busiestFirst).slice(0, ROWS_MAX);
  return { clients, unlisted: nodes.filter(({ state }) => state !== 'ok').map(({ node }) => node) };
}

/**
 * Drops the rows whose traffic also appears at another node. Any client can call itself a gateway, so its token must
 * have callers.
 */
export function withoutDuplicates<Row extends Pick<ClientRow, 'token' | 'protocol'>>(rows: readonly Row[]): Row[] {
  const callers = rows.filter(({ protocol }) => protocol === 'http' || protocol === 'redis');
  const tokens = new Set(callers.map(({ token }) => token));
  return rows.filter(({ protocol, token }) => protocol !== 'relay' && !(protocol === 'gateway' && tokens.has(token)));
}
