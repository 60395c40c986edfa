/**
 * Lists, counts and deletes the keys under a prefix. A page token is the last key or folder of its page, so any node
 * can continue the listing.
 */
import type { KeyResult } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { omittingIndexKeys, storedValueOf } from '@kvorum/client/internal';
import { badRequest } from '../errors.ts';
import { withFolders } from '../folders.ts';
import { bytesField, bytesFields } from '../json-bytes.ts';
import * as parameters from '../parameters.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';
import { array, described, integer, object, string } from '../schema.ts';
import { after, beforeRead, beforeWrite, Session, sessionHeader } from '../session.ts';
import { readQuery } from './options.ts';
import { valueField, valueFields } from '../json-value.ts';

const path = '/v1/kv';
export const LIMIT_DEFAULT = 100;
export const LIMIT_MAX = 1000;
/** A page ends with the entry that reaches this size. */
export const PAGE_BYTES = 1024 * 1024;
/** Each folder costs a request to every group. */
const FOLDERS_MAX = 100;
const COUNT_TIMEOUT_MS = 5000;

export const page = parameters.parsed('The `next` of the previous page.', string.json, (token) => {
  const key = Buffer.from(token, 'base64url');
  if (key.length > 0 && key.toString('base64url') === token) return key;
  throw badRequest('page must be the field next of the previous page; omit it for the first page');
});

const listing = object(
  { entries: array(object({ version: integer() }, { ...bytesFields('key'), ...valueFields })) },
  {
    folders: described(array(object({}, bytesFields('prefix'))), 'Present with `separator`.'),
    next: described(string, 'Pass it as `page` to continue. Absent on the last page.'),
  },
);

const listKeys = route({
  method: 'GET',
  path,
  id: 'listKeys',
  summary: 'List keys',
  description: 'In byte order. A page also ends after about 1 MiB. Each page is a separate read.',
  query: {
    prefix: parameters.bytes('Lists only the keys that start with this. Default: all keys.'),
    separator: parameters.bytes(
      `Lists the keys that contain this after the prefix as \`folders\`, and likewise the indexes of a bucket. Folders count towards \`limit\`, and a page has at most ${FOLDERS_MAX}.`,
    ),
    limit: parameters.integer(`The most entries of a page. Default: ${LIMIT_DEFAULT}.`, 1, LIMIT_MAX),
    page,
    values: parameters.flag('Whether entries have their values. Default: true.'),
    snapshot: parameters.flag('Reads this page from one instant of all partitions. Not allowed with `page`.'),
    ...readQuery,
  },
  // Each listing holds a page of every group.
  concurrencyMax: 16,
  responses: { 200: { description: 'One page.', schema: listing.json, headers: sessionHeader } },
  async handle(call) {
    const { client, query } = call;
    const { prefix, separator, limit = LIMIT_DEFAULT, page: cursor, values = true, snapshot, level, fallback } = query;
    if (snapshot === true && cursor !== undefined)
      throw badRequest('a snapshot lasts for one page; narrow the prefix, or use "kvorum client scan --snapshot"');
    if (separator?.length === 0) throw badRequest('separator is empty; give one such as /, or omit it');
    if (snapshot === true && separator !== undefined) throw badRequest('give only one of snapshot and separator');
    await beforeRead(call, level);
    const session = new Session(call);
    // One entry more than the page tells whether there is a next one.
    const range = { ...call.options, prefix, cursor, limit: limit + 1, snapshot, level, fallback };
    const options = { ...range, onServed: session.note.bind(session) };
    const scan = (part = {}): AsyncIterable<KeyResult & { value?: Uint8Array }> =>
      values ? client.scan({ ...options, ...part }) : client.keys({ ...options, ...part });
    const found =
      separator === undefined
        ? scan()
        : withFolders((from) => scan({ from, signal: call.signal }), { prefix, separator, cursor });
    const entries: object[] = [];
    const folders: object[] = [];
    const body = { entries, folders: separator && folders };
    let bytes = 0;
    let last: Uint8Array = new Uint8Array(0);
    for await (const item of found) {
      if (entries.length + folders.length === limit || folders.length === FOLDERS_MAX || bytes >= PAGE_BYTES)
        return json({ ...body, next: Buffer.from(last).toString('base64url') }, 200, session.headers());
      if ('folder' in item) {
        folders.push(bytesField('prefix', item.folder));
        last = item.folder;
        continue;
      }
      const { key, version } = item;
      entries.push({ ...bytesField('key', key), ...valueField(item), version });
      bytes += key.length + (storedValueOf(item)?.length ?? 0);
      last = key;
    }
    return json(body, 200, session.headers());
  },
});

const countKeys = route({
  method: 'GET',
  path: '/v1/count',
  id: 'countKeys',
  summary: 'Count keys',
  description: 'Reads every key under the prefix, so `timeout` limits the whole count. It is not a snapshot.',
  query: {
    prefix: parameters.bytes('Counts only the keys that start with this. Default: all keys.'),
    indexKeys: parameters.flag("Whether the keys of buckets' indexes count. Default: true, which is faster."),
    timeout: parameters.timeout,
  },
  concurrencyMax: 4,
  responses: { 200: { description: 'The number of keys.', schema: object({ count: integer() }).json } },
  async handle({ client, query: { prefix, indexKeys = true, timeout: timeoutMs = COUNT_TIMEOUT_MS }, signal }) {
    const deadline = AbortSignal.timeout(timeoutMs);
    try {
      const range = { prefix, timeoutMs, signal: AbortSignal.any([signal, deadline]) };
      return json({ count: await client.count(indexKeys ? range : omittingIndexKeys(range)) });
    } catch (cause) {
      if (!deadline.aborted) throw cause;
      throw new KvorumError(
        'timeout',
        `the count did not finish in ${timeoutMs} ms; narrow the prefix, or raise timeout`,
        { cause, outcome: 'not-applied' },
      );
    }
  },
});

const deleteKeys = route({
  method: 'DELETE',
  path,
  id: 'deleteKeys',
  summary: 'Delete the keys under a prefix',
  description:
    'Not atomic: keys are deleted in batches, and `timeout` applies to each. A repeat also deletes the keys written since.',
  query: {
    prefix: parameters.bytes('Deletes the keys that start with this.'),
    all: parameters.flag('Allows an empty prefix, which deletes every key.'),
    after,
    timeout: parameters.timeout,
  },
  responses: {
    200: { description: 'The keys are deleted.', schema: object({ deleted: integer() }).json, headers: sessionHeader },
  },
  async handle(call) {
    const { prefix = '', all } = call.query;
    if (prefix.length === 0 && all !== true)
      throw badRequest('an empty prefix deletes every key; give a prefix, or confirm with all=true');
    await beforeWrite(call);
    const session = new Session(call);
    const options = { ...call.options, all, signal: call.signal, onServed: session.note.bind(session) };
    const { deleted } = await call.client.deletePrefix(prefix, options);
    return json({ deleted }, 200, session.headers());
  },
});

export const prefixRoutes = [listKeys, countKeys, deleteKeys];
