/**
 * The routes that the dashboard's key browser needs besides `/v1`. They read with the viewer's client, so the node
 * checks each key and each page against the viewer's token.
 */
import type { IncomingMessage } from 'node:http';
import { asStored, unlessForeign } from '@kvorum/client/internal';
import type { RedisValueView, ViewerView } from '@kvorum/dashboard';
import type { Route } from '@kvorum/http';
import { bytesParameter, integerParameter, json, notFound, route } from '@kvorum/http';
import { fromBytes, previewValue, toBytes } from '@kvorum/redis/internal';
import type { Viewer } from './dashboard-routes.ts';

const MEMBERS_MAX = 20;

const base64Of = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

const redisValueRoute = route({
  method: 'GET',
  path: '/ui/api/redis-value',
  id: 'redisValueView',
  summary: 'Show a part of a Redis value',
  query: {
    key: bytesParameter('The key.'),
    from: bytesParameter('From the `next` of the previous page. Default: the first member.'),
    start: integerParameter('The number of members to skip after `from`. Default: 0.', 0),
    count: integerParameter(`The most members. Default: ${MEMBERS_MAX}.`, 0, MEMBERS_MAX),
  },
  // Each request may hold a few MiB of pages.
  concurrencyMax: 4,
  responses: {
    200: { description: 'A `RedisValueView`.', contentType: 'application/json' },
    404: { description: 'not-found: the key is absent.' },
  },
  async handle({ client, options, signal, query }) {
    const { key = new Uint8Array(), from = new Uint8Array(), start = 0, count = MEMBERS_MAX } = query;
    const name = fromBytes(key);
    const preview = await previewValue(name, { from: fromBytes(from), start, count }, async (wanted) => {
      const reading = client.get(toBytes(wanted), asStored({ ...options, signal }));
      const found = await (wanted === name ? reading : unlessForeign(reading));
      return found && fromBytes(found.value);
    });
    if (preview === undefined) throw notFound('the key is absent, or holds only a copy of the link to a Redis value');
    const members = preview.members.map((member) => ({
      ...member,
      items: member.items.map(({ start, length }) => ({ startBase64: base64Of(toBytes(start)), length })),
    }));
    const next = preview.next && { fromBase64: base64Of(toBytes(preview.next.from)), start: preview.next.start };
    return json({ ...preview, members, next } satisfies RedisValueView);
  },
});

export function keyBrowserRoutes(viewerOf: (request: IncomingMessage) => Viewer): Route[] {
  const viewerRoute = route({
    method: 'GET',
    path: '/ui/api/viewer',
    id: 'viewerView',
    summary: "List the prefixes of the viewer's token",
    responses: { 200: { description: 'A `ViewerView`.', contentType: 'application/json' } },
    handle: ({ request }) => json({ prefixesBase64: viewerOf(request).prefixes.map(base64Of) } satisfies ViewerView),
  });
  return [viewerRoute, redisValueRoute];
}
