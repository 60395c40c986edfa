/**
 * The OpenAPI 3.1 document of a route table, and the route that serves it. Stateless.
 */
import { errorReasons } from '@kvorum/common/internal';
import type { Reply } from './reply.ts';
import { json } from './reply.ts';
import type { ResponseSpec, Route } from './route.ts';
import { route } from './route.ts';
import type { JsonSchema } from './schema.ts';

interface ResponseSchema {
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly items?: JsonSchema;
  readonly enum?: readonly string[];
}

const PATH_PARAMETER = /\{(\w+)(\*?)\}/;
const STRING = { type: 'string' };
const BINARY = { type: 'string', format: 'binary' };
const BINARY_TYPE = 'application/octet-stream';
const ERROR = { $ref: '#/components/schemas/Error' };

const errorSchema = {
  type: 'object',
  properties: {
    error: { type: 'string', description: 'The cause and the remedy, for people.' },
    code: { type: 'string', description: 'A stable code, for programs.' },
    reason: {
      type: 'string',
      description: `Tells apart the causes of some codes: ${errorReasons.join(', ')}. Later releases may add reasons.`,
    },
    outcome: { type: 'string', description: 'Whether a write may have taken effect: not-applied or unknown.' },
  },
  required: ['error', 'code', 'outcome'],
};

/** The errors that any route may give, by name: the status, and the response. */
const commonErrors: Readonly<Record<string, readonly [string, ResponseSpec]>> = {
  Refused: ['4XX', { description: 'The request is invalid or not allowed. Nothing was applied.' }],
  Unavailable: [
    '503',
    {
      description: 'The cluster cannot serve the request now. Nothing was applied.',
      headers: { 'Retry-After': 'In seconds.' },
    },
  ],
  OutcomeUnknown: [
    '504',
    {
      description:
        'The write may have been applied, or may still be. Retry it only with the Idempotency-Key of its first attempt, within five minutes of that attempt.',
    },
  ],
  Failed: [
    '5XX',
    {
      description:
        'The cluster does not support the request, its disks are full or a quota is reached (507), or an internal error occurred.',
    },
  ],
};

/** Describes `routes` and itself. */
export function openApiRoute(routes: readonly Route[]): Route {
  let reply: Reply | undefined;
  const own: Route = route({
    method: 'GET',
    path: '/v1/openapi.json',
    id: 'getOpenApi',
    summary: 'Get this document',
    isPublic: true,
    responses: { 200: { description: 'An OpenAPI 3.1 document.', schema: { type: 'object' } } },
    handle: () => (reply ??= json(documentOf([...routes, own]))),
  });
  return own;
}

function documentOf(routes: readonly Route[]): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const row of routes) (paths[row.path.replace('*', '')] ??= {})[row.method.toLowerCase()] = operationOf(row);
  return {
    openapi: '3.1.0',
    info: {
      title: 'Kvorum HTTP API',
      version: '1',
      description:
        'A linearizable key-value store. Every node answers every request. Each GET operation also answers HEAD. ' +
        'A later release may add fields to a response.',
    },
    servers: [{ url: '/' }],
    // A cluster without certificates needs no token.
    security: [{ token: [] }, {}],
    paths,
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      schemas: { Error: errorSchema },
      responses: mapValues(commonErrors, ([, spec]) => responseOf(spec, true)),
    },
  };
}

function operationOf(row: Route): object {
  const { id, summary, description, isPublic, body, responses } = row;
  const errors = Object.entries(commonErrors).map(
    ([name, [status]]) => [status, { $ref: `#/components/responses/${name}` }] as const,
  );
  return {
    operationId: id,
    summary,
    description,
    security: isPublic === true ? [] : undefined,
    parameters: parametersOf(row),
    requestBody:
      body === 'bytes'
        ? { content: { [BINARY_TYPE]: { schema: BINARY } } }
        : body && { required: true, content: { 'application/json': { schema: body.json } } },
    responses: {
      ...Object.fromEntries(errors),
      ...mapValues(responses, (spec, status) => responseOf(spec, Number(status) >= 400)),
    },
  };
}

function parametersOf({ path, query = {}, headers = {} }: Route): object[] {
  const [, name, rest] = PATH_PARAMETER.exec(path) ?? [];
  const description = rest === '*' ? 'Percent-encoded bytes. A slash may be left as it is.' : undefined;
  return [
    ...(name === undefined ? [] : [{ name, in: 'path', required: true, description, schema: STRING }]),
    ...Object.entries(query).map(([name, { description, schema }]) => ({ name, in: 'query', description, schema })),
    ...Object.entries(headers).map(([name, description]) => ({ name, in: 'header', description, schema: STRING })),
  ];
}

function responseOf(spec: ResponseSpec, isError: boolean): object {
  const {
    description,
    headers,
    schema = isError ? ERROR : undefined,
    contentType = schema && 'application/json',
  } = spec;
  return {
    description,
    headers: headers && mapValues(headers, (description) => ({ description, schema: STRING })),
    content: contentType && {
      [contentType]: { schema: contentType === BINARY_TYPE ? BINARY : schema && extensible(schema) },
    },
  };
}

/** A later release may add fields and values to a response, and a generated client must not refuse them. */
function extensible(schema: JsonSchema): JsonSchema {
  const { properties, items, enum: values } = schema as ResponseSchema;
  return {
    ...schema,
    additionalProperties: undefined,
    properties: properties && mapValues(properties, extensible),
    items: items && extensible(items),
    ...(values && { enum: undefined, description: `One of ${values.join(', ')}. A later release may add others.` }),
  };
}

function mapValues<From>(record: Readonly<Record<string, From>>, map: (value: From, name: string) => object): object {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value, name)]));
}
