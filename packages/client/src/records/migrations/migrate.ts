/**
 * Implements `bucket.migrate()`. Stateless.
 *
 * Instances take no lock. An instance whose commit conflicts on the ledger watches that key, and resumes once the key
 * has stopped changing. The wait only avoids duplicate work, so a crashed or slow instance blocks no other.
 */
import { KvorumError } from '@kvorum/common';
import { keepingErrors } from '../../calls/boundary/call-error.ts';
import { layoutWithLog } from '../../calls/current-layout.ts';
import { badArgument } from '../../calls/options/arguments.ts';
import { waitFor } from '../../coordination/watch/wait-for.ts';
import { buildNow } from '../indexes/background-builds.ts';
import { KeySource } from '../indexes/key-source.ts';
import { END, Ledger, ledgerKeyOf } from './migration-ledger.ts';
import type { Effects, Migration } from './migration-pass.ts';
import { MigrationPass } from './migration-pass.ts';
import { checkSteps } from './migration-steps.ts';
import type { MigrateOptions, MigrationProgress } from '../buckets/migrations.ts';

/** How long the ledger must stay unchanged before a waiting instance resumes the migration. */
const STANDSTILL_MS = 1000;

export async function migrateBucket(
  bucket: Pick<Migration, 'scope' | 'format' | 'indexes'>,
  steps: unknown,
  { onProgress, ...options }: MigrateOptions,
): Promise<MigrationProgress> {
  const migration = { ...bucket, steps: checkSteps(steps), options };
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw badArgument('onProgress must be a function', onProgress);
  await layoutWithLog(bucket.scope.context, 'migrations', options);
  const progress = { seen: 0, changed: 0, deleted: 0 };
  for await (const effects of withTrueOutcome(commitsOf(migration))) {
    progress.seen += effects.length;
    for (const effect of effects) if (effect !== 'kept') progress[effect] += 1;
    await keepingErrors(onProgress)?.({ ...progress });
  }
  return progress;
}

async function* commitsOf(migration: Migration): AsyncGenerator<Effects, void, undefined> {
  const names = migration.steps.map(({ name }) => name);
  let ledger = await readLedger(migration);
  if (ledger.leastOf(names) !== END) await buildUniqueIndexes(migration);
  for (let lastKey = ledger.leastOf(names); lastKey !== END; lastKey = ledger.leastOf(names)) {
    if ((yield* new MigrationPass(migration, ledger).run(lastKey)) === 'passed') return;
    ledger = await readLedger(migration);
    while (ledger.leastOf(names) !== END && (await movesSoon(migration, ledger))) ledger = await readLedger(migration);
  }
}

/** While a unique index is not ready, each batch that adds values to it would scan the whole bucket. */
async function buildUniqueIndexes({ scope, indexes, options }: Migration): Promise<void> {
  for (const index of indexes?.all ?? []) if (index.isUnique) await buildNow(scope.context, index, options);
}

async function readLedger({ scope, format, options }: Migration): Promise<Ledger> {
  const key = ledgerKeyOf(format.prefix);
  const source = await KeySource.open(scope.context, options);
  return Ledger.decode(key, (await source.get(key))?.value);
}

async function movesSoon({ scope, options }: Migration, ledger: Ledger): Promise<boolean> {
  try {
    const wait = { signal: options.signal, timeoutMs: STANDSTILL_MS };
    await waitFor(scope, ledger.key, (entry) => !ledger.isStoredAs(entry?.value), wait);
    return true;
  } catch (error) {
    if (error instanceof KvorumError && error.code === 'timeout') return false;
    throw error;
  }
}

/** After a commit, a failed call is no longer `not-applied`. The error of a record speaks of that record alone. */
async function* withTrueOutcome(commits: AsyncIterable<Effects>): AsyncGenerator<Effects, void, undefined> {
  let hasCommitted = false;
  try {
    for await (const effects of commits) {
      hasCommitted = true;
      yield effects;
    }
  } catch (cause) {
    if (!hasCommitted || !(cause instanceof KvorumError) || cause.constructor !== KvorumError) throw cause;
    const message = `${cause.detail}; the earlier records are migrated, and the next call of migrate() resumes there`;
    throw Object.assign(new KvorumError(cause.code, message, { cause, outcome: 'unknown' }), { key: cause.key });
  }
}
