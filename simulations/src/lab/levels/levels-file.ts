/**
 * Reads a levels file. It lists each client's server and requests, and the consistency level of the reads. The format
 * is that of a course project, whose files run unchanged.
 */
import { defaultLimits, encodeUtf8, METADATA_PROTOCOL } from '@kvorum/common';
import { levelNames, parseLevel } from '@kvorum/client/core';
import { protocols } from '@kvorum/server/core';
import { protocolOf, SERVERS_MAX } from 'kvorum/cluster-file';
import type { Field } from 'kvorum/file-source';
import { described, fail, readSource, wholeNumber } from 'kvorum/file-source';
import { levelsWithoutLog } from './complaints.ts';

export interface LevelsFile {
  readonly servers: number;
  readonly protocol: string;
  /** The level in the syntax of reads, such as `bounded:500`. */
  readonly level: string;
  readonly clients: readonly ClientPlan[];
}

export interface ClientPlan {
  readonly number: number;
  /** The only server that the client reaches, numbered from 0. */
  readonly server: number;
  readonly requests: readonly PlannedRequest[];
}

export type PlannedRequest =
  | { readonly type: 'set'; readonly key: string; readonly value: string }
  | { readonly type: 'get'; readonly key: string }
  /** Sleeps for a random time of up to a second. */
  | { readonly type: 'sleep' };

const CLIENTS_MAX = 100;

const { keyBytesMax } = defaultLimits;

const requestTypes: Readonly<Record<string, PlannedRequest['type']>> = {
  set: 'set',
  write: 'set',
  get: 'get',
  read: 'get',
  sleep: 'sleep',
};

/**
 * `chosen` overrides the file's values. Throws a FileProblem, whose message gives the position in the file and a
 * remedy.
 */
export function readLevelsFile(
  file: string,
  chosen: { readonly protocol?: string | undefined; readonly level?: string | undefined } = {},
): LevelsFile {
  const { root } = readSource(file);
  root.allow(['num_servers', 'consistency_level', 'protocol', 'port_number', 'clients']);
  const servers = wholeNumber(root.field('num_servers'), 1, SERVERS_MAX);
  const protocol = chosen.protocol ?? protocolOf(root.field('protocol')) ?? METADATA_PROTOCOL;
  const level = chosen.level ?? levelOf(root.field('consistency_level'), protocol);
  const fields = root.field('clients').items();
  if (fields.length === 0 || fields.length > CLIENTS_MAX) fail(root.field('clients'), `it takes 1 to ${CLIENTS_MAX}`);
  const clients = fields.map((client) => clientOf(client, servers));
  const numbers = clients.map(({ number }) => number);
  fields.forEach((client, place) => {
    const number = numbers[place] as number;
    if (numbers.indexOf(number) < place) fail(client.field('client_number'), `there is a client ${number} already`);
  });
  return { servers, protocol, level, clients };
}

function levelOf(field: Field, protocol: string): string {
  const { value } = field;
  const level = value === 'linearizability' ? 'linearizable' : value;
  const hasLog = protocols.get(protocol)?.traits.order === 'log';
  const isLevel = (text: string): boolean =>
    hasLog ? parseLevel(text) !== undefined : levelsWithoutLog.includes(text);
  if (typeof level === 'string' && isLevel(level)) return level;
  const levels = hasLog ? levelNames : levelsWithoutLog;
  return fail(field, `${described(value)}; with ${protocol}, choose one of ${levels.join(', ')}`);
}

function clientOf(field: Field, servers: number): ClientPlan {
  field.allow(['client_number', 'server_number', 'requests']);
  return {
    number: wholeNumber(field.field('client_number'), 0, Number.MAX_SAFE_INTEGER),
    server: wholeNumber(field.field('server_number'), 0, servers - 1),
    requests: field.field('requests').items().map(requestOf),
  };
}

function requestOf(field: Field): PlannedRequest {
  field.allow(['type', 'request_type', 'key', 'value']);
  const typeField = field.field(field.field('type').value === undefined ? 'request_type' : 'type');
  const name = typeField.value;
  const type = typeof name === 'string' && Object.hasOwn(requestTypes, name) ? requestTypes[name] : undefined;
  if (type === undefined)
    return fail(typeField, `${described(name)}; choose one of ${Object.keys(requestTypes).join(', ')}`);
  if (type === 'sleep') return { type };
  const key = textOf(field.field('key'));
  const { length } = encodeUtf8(key);
  if (length === 0 || length > keyBytesMax)
    fail(field.field('key'), `it has ${length} bytes, and may have 1 to ${keyBytesMax}`);
  return type === 'get' ? { type, key } : { type, key, value: textOf(field.field('value')) };
}

function textOf(field: Field): string {
  const { value } = field;
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  return fail(field, `${described(value)}; it takes a text or a number`);
}
