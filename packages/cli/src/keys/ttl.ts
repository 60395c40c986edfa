/**
 * `ttl`, `touch` and `persist`: read and change the expiry of a key.
 */
import type { CallOptions, Client } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import type { CommandSpec } from '../command-spec.ts';
import { keyArgument, sections } from '../command-spec.ts';
import { exitStatus } from '../exit-status.ts';
import { bytesToJson } from '../json-printer.ts';
import type { Report } from '../report.ts';
import type { Word } from '../words.ts';
import type { Guarded } from './write-flags.ts';
import { guardFlags, guardOption } from './write-flags.ts';

export const ttlSpecs: readonly CommandSpec[] = [
  {
    name: 'ttl',
    aliases: [],
    section: sections.expiry,
    summary: 'print the time until a key expires',
    arguments: [keyArgument],
    flags: [],
    example: 'ttl city',
    details: [
      'Prints a duration, "lease ID" for a key that has a lease, or "none". Exit status 3 if the key does not exist.',
      '"put KEY VALUE --ttl 10s" writes a key that expires.',
    ],
  },
  {
    name: 'touch',
    aliases: [],
    section: sections.expiry,
    summary: 'give a key a new TTL, without changing its value',
    arguments: [keyArgument, { name: 'DURATION', kind: 'text' }],
    flags: guardFlags,
    example: 'touch city 10m',
    details: [
      'DURATION needs a unit (ms, s, m, h or d), and is from 100ms to 365d. It replaces any TTL or lease of the key.',
      'The version stays the same, and watchers get no event. Exit status 3 if the key does not exist.',
    ],
  },
  {
    name: 'persist',
    aliases: [],
    section: sections.expiry,
    summary: 'remove the TTL or lease of a key',
    arguments: [keyArgument],
    flags: guardFlags,
    example: 'persist city',
    details: ['Exit status 3 if the key does not exist.'],
  },
];

export type TtlCommand =
  | { readonly name: 'ttl'; readonly key: Word }
  | ({ readonly name: 'persist'; readonly key: Word } & Guarded)
  | ({ readonly name: 'touch'; readonly key: Word; readonly ttlMs: number } & Guarded);

const notFound = { notices: ['not found'], status: exitStatus.mismatch };

export async function runTtlCommand(client: Client, command: TtlCommand, call: CallOptions): Promise<Report> {
  const key = command.key.bytes;
  if (command.name === 'ttl') return readTtl(client, key, call);
  const options = { ...call, ...guardOption(command) };
  const { existed } = await (command.name === 'touch'
    ? client.touch(key, command.ttlMs, options)
    : client.persist(key, options));
  const json = { command: command.name, ...bytesToJson('key', key), existed };
  return { type: 'report', json, ...(existed ? { lines: ['OK'] } : notFound) };
}

async function readTtl(client: Client, key: Uint8Array, call: CallOptions): Promise<Report> {
  const found = await client.ttl(key, call);
  const json = { command: 'ttl', ...bytesToJson('key', key), found: found !== undefined };
  if (found === undefined) return { type: 'report', json, ...notFound };
  const { version, expiresInMs, lease } = found;
  const remaining = expiresInMs === undefined ? 'none' : showDuration(expiresInMs);
  return {
    type: 'report',
    json: { ...json, version, expiresInMs: expiresInMs ?? null, lease: lease ?? null },
    lines: [lease === undefined ? remaining : `lease ${lease}`],
  };
}
