/**
 * The served document is valid OpenAPI, and describes real requests and responses: every status that a route lists
 * occurs here.
 */
import { KvorumError } from '@kvorum/common';
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import { Validator } from '@seriousme/openapi-schema-validator';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { Sent, TestApi } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

type Content = Record<string, { readonly schema?: object }>;

interface Operation {
  readonly operationId: string;
  readonly parameters: { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Record<string, { readonly headers?: object; readonly content?: Content }>;
}

const ajv = new Ajv2020({ formats: { byte: true, int32: true, int64: true } });
const validator = new Validator();
/** As `operationId status`. */
const seen = new Set<string>();

let cluster: TestCluster;
let api: TestApi;
let validation: unknown;
let operations: (Operation & { readonly method: string; readonly path: string })[];

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, partitions: 2 });
  api = await serveApi(cluster);
  validation = await validator.validate((await api.send('GET', '/v1/openapi.json')).json as Record<string, unknown>);
  const paths = validator.resolveRefs()['paths'] as Record<string, Record<string, Operation>>;
  operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ ...operation, method: method.toUpperCase(), path })),
  );
});
afterAll(async () => {
  await api.close();
  await cluster.close();
});

function expectToFit(schema: object | undefined, value: unknown, what: string): void {
  const validate = ajv.compile(schema ?? false);
  expect(validate(value) || validate.errors, what).toBe(true);
}

/** The document allows fields of later releases, but must list all fields of this one. */
function closed(schema: object | undefined): object {
  return JSON.parse(JSON.stringify(schema), (_name, part: unknown) =>
    part instanceof Object && 'properties' in part ? { ...part, additionalProperties: false } : part,
  ) as object;
}

/** Every object in `value`, at any depth. */
function partsOf(value: unknown): Record<string, unknown>[] {
  if (typeof value !== 'object' || value === null) return [];
  return [value as Record<string, unknown>, ...Object.values(value).flatMap(partsOf)];
}

/** Sends a request such as `GET /v1/kv/a`, and checks it and its response against the document. */
async function check(line: string, status: number, sent: Sent = {}): Promise<Record<string, string>> {
  const [method = '', target = ''] = line.split(' ');
  const url = new URL(target, api.url);
  const operation = operations.find(
    (each) => each.method === method && new RegExp(`^${each.path.replace(/\{\w+\}/, '[^/]+')}$`).test(url.pathname),
  );
  if (operation === undefined) throw new Error(`the document lacks ${line}`);
  const { operationId, parameters, requestBody, responses } = operation;
  const names = [...url.searchParams.keys(), ...Object.keys(sent.headers ?? {})];
  expect(
    parameters.map(({ name }) => name),
    line,
  ).toEqual(expect.arrayContaining(names));
  if (sent.json !== undefined) expectToFit(requestBody?.content['application/json']?.schema, sent.json, line);

  const answer = await send(method, url, sent);
  expect(answer.status, `${line}: ${answer.text}`).toBe(status);
  const response = responses[status] ?? responses[`${Math.floor(status / 100)}XX`];
  expect(response, line).toBeDefined();
  for (const name of Object.keys(response?.headers ?? {}))
    expect(answer.headers.has(name), `${line}: ${name}`).toBe(true);
  const type = answer.headers.get('content-type');
  expect(Object.keys(response?.content ?? {}), line).toEqual(type === null ? [] : [type]);
  seen.add(`${operationId} ${status}`);
  if (type !== 'application/json') return {};
  const body = JSON.parse(answer.text) as Record<string, string>;
  expectToFit(closed(response?.content?.[type]?.schema), body, line);
  return body;
}

/** Reads only the head of an event stream. */
async function send(method: string, url: URL, { body, json, headers = {} }: Sent) {
  const payload = json === undefined ? (body ?? null) : JSON.stringify(json);
  const response = await fetch(url, { method, body: payload, headers: headers as Record<string, string> });
  const isStream = response.headers.get('content-type') === 'text/event-stream';
  if (isStream) await response.body?.cancel();
  return { status: response.status, headers: response.headers, text: isStream ? '' : await response.text() };
}

it('is a valid OpenAPI 3.1 document', () => {
  expect(validation).toEqual({ valid: true });
  expect(validator.version).toBe('3.1');
  expect(new Set(operations.map(({ operationId }) => operationId)).size).toBe(operations.length);
});

it('gives generators a schema for every body, and describes values as binary', () => {
  const bodies = partsOf(operations).flatMap(({ content }) => Object.entries((content ?? {}) as Content));
  expect(bodies.filter(([, { schema }]) => schema === undefined)).toEqual([]);
  const value = ['application/octet-stream', { schema: { type: 'string', format: 'binary' } }];
  expect(bodies.filter(([type]) => type === value[0])).toEqual([value, value]);
});

it('gives 64 bits to every integer that can be large, and uses no unions', () => {
  const parts = partsOf(operations);
  const large = parts.filter(({ type, maximum }) => type === 'integer' && !(Number(maximum) < 2 ** 31));
  expect(new Set(large.map(({ format }) => format))).toEqual(new Set(['int64']));
  expect(parts.filter((part) => 'anyOf' in part || 'oneOf' in part)).toEqual([]);
});

it('has no enum or additionalProperties in responses, so that they can be extended', () => {
  const parts = partsOf(operations.map(({ responses }) => responses));
  expect(parts.filter((part) => 'additionalProperties' in part || 'enum' in part)).toEqual([]);
});

it.each(['9007199254740993', '-9223372036854775808', '"9007199254740993"'])('takes the int64 %s exactly', async (n) => {
  const text = JSON.stringify(`{"delta":${n}}`);
  const add = `{"type":"add","key":"{n}1","min":${n},"max" : ${n} ,"delta":${n}}`;
  const body = `{"operations":[${add},{"type":"put","key":"{n}2","value":${text}}]}`;
  expect(await api.send('POST', '/v1/txn', { body })).toMatchObject({ status: 200 });
  expect((await api.send('GET', '/v1/kv?prefix={n}')).json).toMatchObject({
    entries: [{ value: n.replaceAll('"', '') }, { value: JSON.parse(text) as string }],
  });
  await api.send('DELETE', '/v1/kv?prefix={n}');
});

it('has no path that the guide lacks', () => {
  const guide = readFileSync(new URL('../../../docs/guide/http.md', import.meta.url), 'utf8');
  for (const { path } of operations)
    expect(guide).toContain(`${path.replace(/\{(\w+)\}/, (_, name: string) => name.toUpperCase())}\``);
});

it('describes the responses of every route', async () => {
  const never = { headers: { 'If-Match': '"999999"' } };
  await check('GET /v1/openapi.json', 200);

  const { version } = await check('PUT /v1/kv/a?ttl=1h', 200, { body: 'text' });
  await check('PUT /v1/kv/b', 200, { body: Uint8Array.of(0xff) });
  await check('PUT /v1/kv/a', 412, never);
  await check('PUT /v1/kv/a?ttl=soon', 400);
  await check('GET /v1/kv/a?level=session', 200);
  await check('GET /v1/kv/a', 304, { headers: { 'If-None-Match': `"${version}"` } });
  await check('GET /v1/kv/a', 412, never);
  await check('GET /v1/kv/absent', 404);
  await check('GET /v1/mget?key=a&key=b&key=absent&snapshot=true', 200);
  await cluster.client.put('large', Buffer.from('\xff\0kvorum:a{0123456789abcdef}redis-2:list', 'latin1'));
  await check('GET /v1/kv/large', 409);
  await check('GET /v1/mget?key=a&key=large', 409);
  await check('GET /v1/history?key=large', 200);
  await check('GET /v1/kv', 200);
  await check('GET /v1/kv?limit=1&values=false', 200);
  await check('PUT /v1/kv/folder%2Fkey', 200, { body: 'text' });
  await check('GET /v1/kv?separator=/', 200);
  await check('GET /v1/count?prefix=a', 200);
  await check('GET /v1/du?separator=/&limit=1', 200);

  for (const [key, isFound] of [
    ['a', true],
    ['absent', false],
  ] as const) {
    await check(`GET /v1/ttl/${key}`, isFound ? 200 : 404);
    await check(`PUT /v1/ttl/${key}?ttl=1h`, isFound ? 204 : 404);
    await check(`DELETE /v1/ttl/${key}`, isFound ? 204 : 404);
  }

  await check('POST /v1/add/n?delta=-2', 200);
  await check('POST /v1/add/a', 409);
  const steps = [{ type: 'put', valueBase64: 'MQ==' }, { type: 'add', delta: 2 }, { type: 'get' }, { type: 'delete' }];
  await check('POST /v1/txn', 200, { json: { operations: steps.map((step) => ({ ...step, key: 't' })) } });
  await check('POST /v1/txn', 200, { json: { checks: [{ key: 'b', absent: true }] } });
  await check('POST /v1/txn', 409, { json: { operations: [{ type: 'add', key: 'a' }] } });

  const { id } = await check('POST /v1/leases?ttl=1h', 200);
  await check(`PUT /v1/kv/leased?lease=${id}`, 200);
  await check('GET /v1/ttl/leased', 200);
  await check('GET /v1/leases', 200);
  await check(`GET /v1/leases/${id}`, 200);
  await check(`POST /v1/leases/${id}/renew`, 200);
  await check(`DELETE /v1/leases/${id}`, 200);
  await check(`GET /v1/leases/${id}`, 404);
  await check(`POST /v1/leases/${id}/renew`, 409);

  await check('POST /v1/locks/job?ttl=1h&wait=1m&permits=1', 200);
  await check('POST /v1/locks/job', 409);
  await check('GET /v1/locks/job', 200);
  await check('POST /v1/locks/named?ttl=1h&label=cron', 200);
  await check('GET /v1/locks?prefix=&limit=1', 200);
  await check('GET /v1/locks?page=am9i', 200);
  const [holder] = (await cluster.client.mutex('named').state()).holders;
  await check(`DELETE /v1/locks/named?token=${holder?.token}`, 200);
  await check('GET /v1/watch?prefix=&start=state', 200);
  await check('GET /v1/watch?key=a', 400, { headers: { 'Last-Event-ID': 'nonsense' } });

  await cluster.client.cluster.setHistory({ keepPrevious: ['h'] });
  const old = await check('PUT /v1/kv/h', 200, { body: Uint8Array.of(0xff) });
  await check('DELETE /v1/kv/h', 200);
  await check(`POST /v1/revert/h?version=${old['version']}`, 200, { headers: { 'If-None-Match': '*' } });
  await check('POST /v1/revert/h?version=999999', 404);
  await check('POST /v1/revert/h?version=1', 412, never);
  vi.spyOn(api.client, 'revert').mockRejectedValueOnce(new KvorumError('conflict', 'the key has changed'));
  await check('POST /v1/revert/h?version=1', 409);
  await check('POST /v1/revert?prefix=h&to=1ms&dryRun=true', 200);
  await check('POST /v1/revert?prefix=h&to=30d', 404);
  await check('GET /v1/history?prefix=&since=1h', 200);
  const { next } = await check('GET /v1/history?key=h&limit=1', 200);
  await check(`GET /v1/history?key=h&page=${next}`, 200);

  const reused = { headers: { 'Idempotency-Key': 'reused' } };
  await check('PUT /v1/kv/r', 200, reused);
  for (const line of [
    'PUT /v1/kv/r?ttl=1h',
    'DELETE /v1/kv/r',
    'POST /v1/add/r',
    'POST /v1/locks/r',
    'PUT /v1/ttl/r?ttl=1h',
    'DELETE /v1/ttl/r',
  ])
    await check(line, 422, reused);
  await check('POST /v1/txn', 422, { ...reused, json: { operations: [{ type: 'delete', key: 'r' }] } });
  const granted = { headers: { 'Idempotency-Key': 'granted' } };
  await check('POST /v1/leases', 200, granted);
  await check('POST /v1/leases?ttl=1h', 422, granted);

  await check('DELETE /v1/kv/a', 412, never);
  await check('DELETE /v1/kv/a', 200);
  await check('DELETE /v1/kv?all=true', 200);

  cluster.kill(1);
  await check('GET /v1/kv/a?timeout=10ms', 503);

  const listed = operations.flatMap(({ operationId, responses }) =>
    Object.keys(responses).flatMap((status) => (Number(status) < 500 ? `${operationId} ${status}` : [])),
  );
  expect(listed.filter((each) => !seen.has(each))).toEqual([]);
});
