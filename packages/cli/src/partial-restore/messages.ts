/**
 * What a partial restore counts and prints.
 *
 * With --json, each listed key is an object with `key`, `preview` and `action`: `create`, `overwrite`, `delete`, `keep`
 * or `skip`. The last two actions also have a `reason`, which is a key of `reasons`. The preview and the result each
 * end with an object that has the fields of `Counts`.
 */
import { warningOf } from '@kvorum/client/internal';
import { pluralize } from '@kvorum/common/internal';
import { KINDS } from '../backup/outcome.ts';
import type { Message } from '../output/report.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { coverageGap } from './coverage.ts';
import type { Job } from './job.ts';
import { nameOf } from './job.ts';
import type { PartOptions } from './options.ts';
import type { Decision, Keep, Skip } from './plan.ts';

const reasons: Record<(Skip | Keep)['reason'], string> = {
  changed: 'changed after the preview',
  leased: 'it has a lease',
  missing: 'the backup lacks the members of this collection',
  void: 'the backup has only a copied link, without members',
  equal: 'as in the backup',
  differs: 'differs from the backup',
  extra: 'not in the backup',
  expired: 'the saved value has expired',
};

const counters = {
  create: 'created',
  overwrite: 'overwritten',
  delete: 'deleted',
  skip: 'skipped',
  equal: 'unchanged',
  differs: 'differing',
  extra: 'extra',
  leased: 'leased',
  expired: 'expired',
} as const;

/** The number of keys with each outcome. The fields are those of the JSON output. */
export class Counts {
  created = 0;
  overwritten = 0;
  deleted = 0;
  skipped = 0;
  unchanged = 0;
  differing = 0;
  extra = 0;
  leased = 0;
  expired = 0;

  get writes(): number {
    return this.created + this.overwritten + this.deleted;
  }

  /** Returns the new number of keys with this outcome. */
  add(decision: Decision): number {
    const counter = counters[decision.action === 'keep' ? decision.reason : decision.action];
    this[counter] += 1;
    return this[counter];
  }

  withoutWrites(): Counts {
    return Object.assign(new Counts(), this, { created: 0, overwritten: 0, deleted: 0 });
  }
}

export function keyMessage(decision: Decision, preview: boolean): Message {
  const { action } = decision;
  const name = nameOf(decision.key);
  const reason = 'reason' in decision ? decision.reason : undefined;
  return {
    json: { command: 'restore', preview, action, ...bytesToJson('key', name), reason },
    lines: [[action, showBytes(name), ...(reason === undefined ? [] : [reasons[reason]])].join('\t')],
  };
}

export function summaryJson({ options, backup }: Job, file: string, counts: Counts, preview: boolean): object {
  const { kind, clusterId, madeMs } = backup;
  const part = { ...bytesToJson('prefix', options.prefix), database: options.database };
  return { command: 'restore', preview, file, kind, clusterId, madeMs, ...part, ...counts };
}

export function planLines({ options, backup }: Job, counts: Counts): string[] {
  const { created, overwritten, deleted, skipped, unchanged, differing, extra, expired } = counts;
  const origin = `${KINDS[backup.kind]} taken ${new Date(backup.madeMs).toJSON()}`;
  const writes = `create ${pluralize(created, 'key')}, overwrite ${overwritten}, delete ${deleted} and skip ${skipped}`;
  return [
    `Restore ${describePart(options)} from ${origin}: ${writes}; ${unchanged} unchanged.`,
    ...(expired > 0
      ? [`Omit ${pluralize(expired, 'key')} whose TTL has run out since the backup; --restart-ttls revives such keys.`]
      : []),
    ...(differing > 0
      ? [`Keep ${pluralize(differing, 'key')} with another value; --overwrite replaces such keys.`]
      : []),
    ...(extra > 0 ? [`Keep ${pluralize(extra, 'key')} that the backup lacks; --delete removes such keys.`] : []),
  ];
}

/** Returns what the operator should know about the backup before confirming. */
export function warningsOf(job: Job): string[] {
  const { options, backup, part, layout } = job;
  const warnings = [warningOf(backup), coverageGap(job)].filter((warning) => warning !== undefined);
  if (backup.clusterId !== layout.clusterId)
    warnings.push(escapeControls(`the backup is of cluster ${backup.clusterId}, and this is ${layout.clusterId}`));
  if (part.keyCount === 0) {
    const hint = /[*?]/.test(showBytes(options.prefix)) ? '; --prefix takes a prefix, not a pattern' : '';
    warnings.push(`the backup has no key of ${describePart(options)}${hint}`);
  }
  for (const [database, keys] of [...part.keysByDatabase].sort(([a], [b]) => a - b)) {
    if (database === options.database) continue;
    const other = `${pluralize(keys, 'key')} of ${describePart({ ...options, database })}`;
    warnings.push(`the backup also has ${other}, which only a run with --database ${database} restores`);
  }
  return warnings;
}

function describePart({ prefix, database }: PartOptions): string {
  return `${prefix.length === 0 ? '' : `"${showBytes(prefix)}" in `}database ${database}`;
}
