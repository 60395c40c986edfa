/**
 * Reads, writes and deletes one key.
 */
import { notFound } from '../errors.ts';
import { timeout } from '../parameters.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';

const path = '/v1/kv/{key*}';

export const keyRoutes = [
  route({
    method: 'GET',
    path,
    id: 'getKey',
    summary: 'Read a key',
    query: { timeout },
    responses: { 200: { description: 'The value.', contentType: 'application/octet-stream' } },
    async handle({ client, name, options }) {
      const found = await client.get(name, options);
      if (found === undefined) throw notFound('the key does not exist');
      const headers = { 'content-type': 'application/octet-stream', etag: `"${found.version}"` };
      return { status: 200, headers, body: found.value };
    },
  }),
  route({
    method: 'PUT',
    path,
    id: 'putKey',
    summary: 'Write a key',
    query: { timeout },
    body: 'bytes',
    responses: { 200: { description: 'The key was written.' } },
    async handle({ client, name, bytes, options }) {
      const { version } = await client.put(name, bytes, options);
      return json({ version }, 200, { etag: `"${version}"` });
    },
  }),
  route({
    method: 'DELETE',
    path,
    id: 'deleteKey',
    summary: 'Delete a key',
    query: { timeout },
    responses: { 200: { description: 'The key is absent.' } },
    async handle({ client, name, options }) {
      const { existed } = await client.delete(name, options);
      return json({ existed });
    },
  }),
];
