/**
 * `ttl`, `touch` and `persist`: read and change the expiry of a key.
 */
import type { TouchResult } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import { keyArgument, sections } from '../arguments/command-spec.ts';
import { connect, defineCommand } from '../command.ts';
import { keyTtlRange, parseDuration } from '../arguments/duration.ts';
import { writeOnce } from '../writes/write-once.ts';
import type { Report } from '../output/report.ts';
import { notFound } from '../output/report.ts';
import { bytesToJson } from '../text/show-bytes.ts';
import type { Word } from '../text/words.ts';
import { guardFlags, guardOption, idempotencyFlag, parseGuardFlags } from '../arguments/write-flags.ts';

const ttl = defineCommand({
  name: 'ttl',
  section: sections.expiry,
  summary: 'print the time until a key expires',
  arguments: [keyArgument],
  example: 'ttl city',
  details: [
    'Prints a duration, "lease ID" for a key that has a lease, or "none". Exit status 3 if the key does not exist.',
    '"put KEY VALUE --ttl 10s" writes a key that expires.',
  ],
  parse: (_given, key) => ({ key }),
  async run({ key }, context) {
    const found = await context.client.ttl(key.bytes, await connect(context));
    const json = { command: 'ttl', ...bytesToJson('key', key.bytes), found: found !== undefined };
    if (found === undefined) return { json, ...notFound };
    const { version, expiresInMs, lease } = found;
    const remaining = expiresInMs === undefined ? 'none' : showDuration(expiresInMs);
    return {
      json: { ...json, version, expiresInMs: expiresInMs ?? null, lease: lease ?? null },
      lines: [lease === undefined ? remaining : `lease ${lease}`],
    };
  },
});

const touch = defineCommand({
  name: 'touch',
  section: sections.expiry,
  summary: 'give a key a new TTL, without changing its value',
  arguments: [keyArgument, { name: 'DURATION', kind: 'text' }],
  flags: [...guardFlags, idempotencyFlag],
  example: 'touch city 10m',
  details: [
    'DURATION needs a unit (ms, s, m, h or d), and is at least 100ms. It replaces any TTL or lease of the key.',
    'The version stays the same, and watchers get no event. Exit status 3 if the key does not exist.',
  ],
  parse: ({ flags }, key, ttl) => ({
    key,
    ttlMs: parseDuration('the TTL', ttl, keyTtlRange),
    ...parseGuardFlags(flags),
  }),
  async run(args, context) {
    const result = await writeOnce(args, context, (call) =>
      context.client.touch(args.key.bytes, args.ttlMs, { ...call, ...guardOption(args) }),
    );
    return reportChange('touch', args.key, result);
  },
});

const persist = defineCommand({
  name: 'persist',
  section: sections.expiry,
  summary: 'remove the TTL or lease of a key',
  arguments: [keyArgument],
  flags: [...guardFlags, idempotencyFlag],
  example: 'persist city',
  details: ['Exit status 3 if the key does not exist.'],
  parse: ({ flags }, key) => ({ key, ...parseGuardFlags(flags) }),
  async run(args, context) {
    const result = await writeOnce(args, context, (call) =>
      context.client.persist(args.key.bytes, { ...call, ...guardOption(args) }),
    );
    return reportChange('persist', args.key, result);
  },
});

export const ttlCommands = [ttl, touch, persist];

function reportChange(command: string, key: Word, { existed }: TouchResult): Report {
  return {
    json: { command, ...bytesToJson('key', key.bytes), existed },
    ...(existed ? { lines: ['OK'], hasWritten: true } : notFound),
  };
}
