/**
 * `export` and `import`. The code behind them is loaded only when they run.
 */
import type { Given } from '../arguments/command-arguments.ts';
import { atMostOne } from '../arguments/command-arguments.ts';
import { prefixArgument, sections } from '../arguments/command-spec.ts';
import type { CommandContext, CommonArguments } from '../command.ts';
import { defineCommand } from '../command.ts';
import { ownDetail } from '../explain-error.ts';
import { fileNameOf } from '../input/file-name.ts';
import type { Report } from '../output/report.ts';
import type { ExportCommand, ImportCommand } from '../transfer/options.ts';
import { formats } from '../transfer/options.ts';
import { isRedisUrl } from '../arguments/redis-url.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

const FILE_FLAGS = [
  '--format',
  '--key-column',
  '--value-column',
  '--no-header',
  '--restart-ttls',
  '--leased-as-permanent',
];

const exportCommand = defineCommand({
  name: 'export',
  section: sections.data,
  summary: 'print keys, values and TTLs as JSON Lines, for import',
  arguments: [prefixArgument],
  flags: [
    { name: '--no-snapshot', summary: 'pause no writer; may show half a transaction' },
    { name: '--snapshot', summary: 'fail if a lab protocol cannot read one instant' },
  ],
  example: 'export user:',
  details: [
    'To write a file:',
    '  kvorum client export user: > users.jsonl',
    '',
    'Binary keys and values are base64. A key with a TTL keeps its deadline.',
    'Keys with a lease are left out. The export shows the cluster at one instant,',
    'and pauses writers briefly. --timeout applies to each request.',
  ],
  mode: 'foreground',
  inNamespace: 'unconfined',
  parse: parseExport,
  run: async (args, context) => (await import('../transfer/export-keys.ts')).exportKeys(args, context),
});

const importCommand = defineCommand({
  name: 'import',
  section: sections.data,
  summary: 'copy a JSON, CSV, etcd or Consul file, or a Redis',
  arguments: [{ name: 'FILE', kind: 'text' }],
  flags: [
    { name: '--prefix', value: 'PREFIX', summary: 'put PREFIX before every key' },
    { name: '--overwrite', summary: 'replace keys that exist' },
    { name: '--dry-run', summary: 'check the file and count, but write nothing' },
    { name: '--format', value: 'NAME', summary: `${formats.join(', ')}; default: detected` },
    { name: '--key-column', value: 'COLUMN', summary: 'name or number of the CSV column with the keys' },
    { name: '--value-column', value: 'COLUMN', summary: 'name or number of the CSV column with the values' },
    { name: '--no-header', summary: 'the first CSV row is data' },
    { name: '--restart-ttls', summary: 'count TTLs from now, not from the export' },
    { name: '--leased-as-permanent', summary: 'import keys with a lease, which then never expire' },
    { name: '--one-shard', summary: "copy only the URL's shard of a Redis Cluster" },
    { name: '--all-shards', summary: 'copy every shard (the default)' },
  ],
  example: 'import users.csv --prefix user:',
  details: [
    'Reads the output of export, "etcdctl get -w json" and "consul kv export",',
    'also filtered with jq; a JSON object; CSV and TSV. With "-" as',
    'FILE it reads standard input. Nothing is written unless all of it is valid.',
    'Without --overwrite, a key that exists is kept. The exit status is 3 if its',
    'value differs, or if anything is left out. If interrupted, run it again.',
    'With redis://[USER@]HOST[:PORT][/DATABASE], rediss://... or unix:///PATH as',
    'FILE, it copies a running Redis or Valkey. The URL may have the options of',
    'ioredis, redis-py or Celery. Put the password in REDISCLI_AUTH.',
  ],
  inNamespace: 'unconfined',
  ifUnknown: ownDetail,
  parse: parseImport,
  run: runImport,
});

export const transferCommands = [exportCommand, importCommand];

async function runImport(args: ImportCommand & CommonArguments, context: CommandContext): Promise<Report> {
  const command = { ...args, keyPrefix: Buffer.concat([context.namespace, args.keyPrefix]) };
  const url = await (await import('../transfer/redis/source-url.ts')).sourceUrl(command.file);
  if (url !== undefined)
    return (await import('../transfer/redis/import-redis.ts')).importRedis({ ...command, file: url }, context);
  const redisFlag = ['--one-shard', '--all-shards'].find((flag) => args.given.flags.has(flag));
  if (redisFlag) throw new UsageError(`${redisFlag} applies only to a Redis URL, such as redis://HOST:PORT`);
  return (await import('../transfer/import-keys.ts')).importKeys(command, context);
}

function parseExport({ flags }: Given, prefix?: Word): ExportCommand {
  atMostOne(flags, ['--snapshot', '--no-snapshot']);
  const isChosen = flags.has('--snapshot') || flags.has('--no-snapshot');
  return { prefix: prefix?.bytes, snapshot: isChosen ? flags.has('--snapshot') : undefined };
}

function parseImport({ flags }: Given, file: Word): ImportCommand {
  for (const flag of FILE_FLAGS)
    if (flags.has(flag) && isRedisUrl(fileNameOf(file))) throw new UsageError(`${flag} applies only to a file`);
  atMostOne(flags, ['--one-shard', '--all-shards']);
  const named = flags.get('--format')?.text;
  const format = formats.find((each) => each === named?.toLowerCase());
  if (named !== undefined && format === undefined)
    throw new UsageError(`--format is ${formats.join(', ')}, not "${named}"`);
  if (format === 'json' || format === 'jsonl')
    for (const flag of ['--key-column', '--value-column', '--no-header']) atMostOne(flags, ['--format', flag]);
  return {
    file: fileNameOf(file),
    keyPrefix: flags.get('--prefix')?.bytes ?? new Uint8Array(),
    overwrite: flags.has('--overwrite'),
    dryRun: flags.has('--dry-run'),
    restartTtls: flags.has('--restart-ttls'),
    oneShard: flags.has('--one-shard'),
    leasedAsPermanent: flags.has('--leased-as-permanent'),
    format,
    keyColumn: flags.get('--key-column')?.text,
    valueColumn: flags.get('--value-column')?.text,
    noHeader: flags.has('--no-header'),
  };
}
