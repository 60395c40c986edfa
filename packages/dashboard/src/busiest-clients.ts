/**
 * Produces the body of `GET /ui/api/clients`. Viewers share nothing, because each node decides what a token may see. Stateless.
 */
import type { Client } from '@kvorum/client';
import { clientsOf } from '@kvorum/client/internal';
import { busiestFirst } from '@kvorum/common/internal';
import type { ClientsView } from './view/clients-view.ts';

const ROWS_MAX = 10;
const TIMEOUT_MS = 3000;

/** `client` acts as the viewer. @internal */
export async function busiestClients(client: Client): Promise<ClientsView> {
  const nodes = await clientsOf(client, {}, { timeoutMs: TIMEOUT_MS });
  const clients = nodes
    .flatMap(({ node, groups }) => groups.map((group) => ({ node, ...group })))
    // Their traffic appears at another node too.
    .filter(({ protocol }) => protocol !== 'relay' && protocol !== 'gateway')
    .sort(busiestFirst)
    .slice(0, ROWS_MAX);
  return { clients, unlisted: nodes.filter(({ state }) => state !== 'ok').map(({ node }) => node) };
}
