/** The command `verify`, for the replicas of a cluster or for a backup. */
import type { Difference } from '@kvorum/client';
import { checkBackup, keyCounts, warningOf } from '@kvorum/client/internal';
import { nodeName } from '@kvorum/common';
import { pluralize } from '@kvorum/common/internal';
import { sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { defineCommand } from '../command.ts';
import { exitStatus } from '../process/exit-status.ts';
import type { Given } from '../arguments/command-arguments.ts';
import type { Source } from '../backup/source.ts';
import { openBackup, parseSource, sourceFlags } from '../backup/source.ts';
import { UsageError } from '../text/words.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import type { Word } from '../text/words.ts';
import { explainFileError } from '../backup/file-error.ts';
import { KINDS, outcomeOf } from '../backup/outcome.ts';

export const verify = defineCommand({
  name: 'verify',
  section: sections.cluster,
  summary: 'check that all replicas hold identical data, or that a backup is intact',
  arguments: [{ name: 'FILE', kind: 'text', optional: true }],
  flags: sourceFlags,
  example: 'verify',
  details: [
    'Every member sends all of its data, while the cluster is online. Exit status 3 if keys differ: the data of a member is corrupt',
    'or belongs to another node. Run "kvorum server inspect DIR" on that machine for details.',
    'With FILE, or "-" for standard input, it checks that backup instead and shows whether it is a snapshot. That needs no server.',
    'FILE may be a folder or s3://BUCKET/PATH, whose latest backup is checked.',
  ],
  parse: parseVerify,
  run: (args, context) => (args.file === undefined ? verifyReplicas(context) : verifyFile(args, context)),
});

function parseVerify(
  given: Given,
  file?: Word,
): Source | { readonly file: undefined; readonly inNamespace: 'refused' } {
  if (file !== undefined) return parseSource(given, file);
  const flag = sourceFlags.find(({ name }) => given.flags.has(name));
  if (flag !== undefined)
    throw new UsageError(`${flag.name} applies to a backup; name its file, folder or s3:// place`);
  return { file, inNamespace: 'refused' };
}

async function verifyFile(source: Source, context: CommandContext): Promise<Report> {
  const { file, chunks } = await openBackup(source, context);
  const facts = await checkBackup(chunks).catch((error: unknown) => {
    throw explainFileError(error, `cannot read ${file}`);
  });
  const { kind, keys, userKeys, clusterId, madeMs, missing, isDuringRestore } = facts;
  const taken = new Date(madeMs).toJSON();
  const warning = warningOf(facts);
  return {
    ...(warning !== undefined && { warning }),
    ...outcomeOf(
      context,
      { command: 'verify', file, ...keyCounts(keys, userKeys), kind, clusterId, madeMs },
      `${pluralize(userKeys, 'key')} in ${KINDS[kind]} of cluster ${clusterId}, taken ${taken}`,
      { missing, other: isDuringRestore && 'the backup is incomplete' },
    ),
  };
}

async function verifyReplicas({
  client,
  output,
  timeoutMs,
  signal,
  onProgress: tell,
}: CommandContext): Promise<Report> {
  const onProgress = (keys: number): void => tell(`verify: ${pluralize(keys, 'key')}`);
  const { keys, differing, differences } = await client.verify({ timeoutMs, signal, onProgress });
  const json = { command: 'verify', keys, differing, differences: differences.map(differenceToJson) };
  const all = pluralize(keys, 'key');
  if (differing === 0)
    return { json, lines: [ok(output, `${all} ${keys === 1 ? 'is' : 'are'} the same on all members`)] };
  const summary = output.paintData('red', `${differing} of ${all} ${keys === 1 ? 'differs' : 'differ'}`);
  return { json, lines: [...differences.map(differenceLine), summary], status: exitStatus.mismatch };
}

function differenceLine({ group, key, versions }: Difference): string {
  const has = [...versions].map(
    ([node, version]) => `${nodeName(node)} ${version === 0 ? 'nothing' : `version ${version}`}`,
  );
  return `${showBytes(key)}, group ${group}: ${has.join(', ')}`;
}

function differenceToJson({ group, key, versions }: Difference): object {
  const byName = Object.fromEntries([...versions].map(([node, version]) => [nodeName(node), version]));
  return { ...bytesToJson('key', key), group, versions: byName };
}
