/**
 * Implements `cluster.setHistory` and `cluster.purgeHistory`, which send one command to every data group. Stateless.
 */
import type { KeyRange } from '@kvorum/common';
import { keysWith, NO_KEY, operationProblem, defaultLimits } from '@kvorum/common';
import type { HistoryPolicyResult, HistorySetCommand, PurgeCommand } from '@kvorum/common/internal';
import {
  errorOf,
  HISTORY_BYTES_MAX,
  HISTORY_BYTES_MIN,
  KEPT_PREFIXES_MS,
  keyAfter,
  READ_HISTORY_POLICY,
  splitsOf,
} from '@kvorum/common/internal';
import type { Submitted } from '../core/procedures/requests.ts';
import { badArgument, badRequest, checkFlag, keyBytes, rangeBytes } from '../calls/options/arguments.ts';
import { awaitErasure } from './await-erasure.ts';
import { awaitIndexSweep } from './await-index-sweep.ts';
import type { ClusterOptions } from '../cluster/cluster.ts';
import type { PurgeOptions } from './purge.ts';
import type { ClusterContext } from '../cluster/status/survey.ts';
import type { ClientContext } from '../calls/context.ts';
import { layoutWithLog } from '../calls/current-layout.ts';
import type { Bytes } from '../calls/key-value.ts';
import { afterWrite, allWrites } from '../calls/boundary/after-write.ts';
import { resultIn, textDecoder, unexpected } from '../calls/boundary/results.ts';
import { checkSize } from '../calls/options/size.ts';
import { refuseUnknownOptions } from '../calls/options/unknown-options.ts';
import { freeDeleted } from '../attachments/free-deleted.ts';
import { purgeMovedNames } from './purge-moved-names.ts';
import { forgetRestoredFields } from './restore-notes.ts';
import type { HistoryAdministration, HistoryChange, HistorySettings } from './history.ts';
import { FIRST_GROUP } from '../cluster/restore-markers.ts';
import { Partition } from '../partitions/partition.ts';
import { inHeirs, inPartition } from '../partitions/walk.ts';

const PURGED = 'the values are purged, and the nodes go on erasing them';
const NAMES_REMAIN = 'the changes are purged, but the names of deleted keys may remain, so repeat the call';
const DELETED_REMAIN =
  'the changes are purged, but deleted collections or index entries may remain, so repeat the call';

export function historyAdministration(
  context: ClientContext,
  clusterOf: (options: ClusterOptions) => Promise<ClusterContext>,
): HistoryAdministration {
  const administration: HistoryAdministration = {
    async setHistory(change, options = {}) {
      refuseUnknownOptions('cluster.setHistory', change ?? null, {
        enabled: true,
        ageMs: true,
        bytes: true,
        keepPrevious: true,
        exclude: true,
      });
      const command = commandOf(change);
      const settings = settingsOf(await sendToAll(context, command, options));
      await afterWrite('the settings are changed', () => forgetRestoredFields(context, command, options));
      if (change.keepPrevious !== undefined)
        await new Promise<void>((resolve) => context.clock.setTimer(KEPT_PREFIXES_MS, resolve));
      return settings;
    },
    async purgeHistory(options = {}) {
      const range = purgedRange(options);
      const waits = checkFlag('wait', options.wait);
      if (range) await layoutWithLog(context, 'purging a key or a prefix', options);
      const command: PurgeCommand | HistorySetCommand = range
        ? { type: 'purge', key: range.start, end: range.end }
        : { ...READ_HISTORY_POLICY, purges: true };
      // The nodes erase only what was freed before the purge. A failure to free must not keep the changes readable.
      const freeing = freeBeforePurge(context, range, options);
      await Promise.allSettled([freeing]);
      const splits = splitsOf(await context.ready(options));
      const purge = () => sendToAll(context, command, options);
      let replies = await purge();
      await afterWrite(DELETED_REMAIN, () => freeing);
      // The nodes may already have rewritten their files with those names.
      if (range && (await afterWrite(NAMES_REMAIN, () => purgeMovedNames(context, options, range))))
        replies = await afterWrite(NAMES_REMAIN, purge);
      const readSettings = () => sendToAll(context, READ_HISTORY_POLICY, options);
      const settings = settingsOf(range ? await afterWrite(PURGED, readSettings) : replies);
      if (waits === false) return settings;
      const revisions = new Map(replies.map(({ group, reply }) => [group, reply.served.revision]));
      const cluster = await afterWrite(PURGED, () => clusterOf(options));
      const holders = await awaitErasure(cluster, revisions, options.onProgress);
      // A split during the sweep moves further keys, whose names the parent then keeps.
      if (range && splitsOf(context.core.layout ?? cluster.layout) > splits)
        return afterWrite(NAMES_REMAIN, () => administration.purgeHistory(options));
      return { ...settings, holders };
    },
  };
  return administration;
}

async function freeBeforePurge(
  context: ClientContext,
  range: KeyRange | undefined,
  options: ClusterOptions,
): Promise<void> {
  // This read needs the role admin, so a purge that will be refused frees nothing.
  await inPartition(context, FIRST_GROUP, options, (first) => first.submit(context, READ_HISTORY_POLICY, options));
  await freeDeleted(context, options, range);
  await awaitIndexSweep(context, options);
}

/**
 * Returns the range to purge; undefined for the whole history. A key or prefix that is given as `undefined` is refused,
 * so that a mistake cannot widen the purge.
 */
function purgedRange(options: PurgeOptions): KeyRange | undefined {
  if ('key' in options && 'prefix' in options) throw badRequest('purgeHistory() takes a key or a prefix, not both');
  if ('key' in options) {
    const start = keyBytes(options.key).slice();
    return { start, end: keyAfter(start) };
  }
  if (!('prefix' in options)) return undefined;
  const prefix = rangeBytes(options.prefix, 'the prefix').slice();
  if (prefix.length === 0) throw badRequest('the prefix is empty; omit it to purge the whole history');
  return keysWith(prefix);
}

function commandOf(change: HistoryChange<number | string>): HistorySetCommand {
  const { enabled, ageMs, bytes: size, keepPrevious, exclude } = change;
  checkFlag('enabled', enabled);
  const bytes =
    size === undefined
      ? undefined
      : checkSize('the size of the history in bytes', size, HISTORY_BYTES_MIN, HISTORY_BYTES_MAX);
  const [prefixes, excluded] = [prefixesOf('keepPrevious', keepPrevious), prefixesOf('exclude', exclude)];
  if (excluded?.some(({ length }) => length === 0))
    throw badRequest('the empty prefix would exclude every key; turn the history off instead');
  const command = {
    type: 'history-set',
    key: NO_KEY,
    purges: false,
    isEnabled: enabled,
    ageMs,
    bytes,
    prefixes,
    excluded,
  } as const;
  const problem = operationProblem(command, defaultLimits);
  if (problem !== undefined) throw errorOf(problem);
  return command;
}

function prefixesOf(name: string, list: readonly Bytes[] | undefined): Uint8Array[] | undefined {
  const isList: boolean = Array.isArray(list ?? []);
  if (!isList) throw badArgument(`${name} must be an array`, list);
  return list?.map((prefix) => new Uint8Array(rangeBytes(prefix, 'a prefix')));
}

async function sendToAll(
  context: ClientContext,
  given: HistorySetCommand | PurgeCommand,
  options: ClusterOptions,
): Promise<Submitted[]> {
  // The detailed form of the reply also has the excluded prefixes.
  const command = given.type === 'purge' ? given : { ...given, isDetailed: true as const };
  const send = (partition: Partition) => context.submit(command, options, undefined, partition.address);
  const sending = Partition.all(await context.ready(options)).map((partition) => inHeirs(partition, send));
  return (await allWrites('partitions', sending)).flat();
}

function settingsOf(replies: readonly Submitted[]): HistorySettings {
  const results = replies.map(({ reply }): HistoryPolicyResult => {
    const result = resultIn(reply);
    if (result.type !== 'history-policy') throw unexpected(result);
    return result;
  });
  const policies = results.map(({ isEnabled, ageMs, bytes, prefixes, excluded = [] }) => ({
    enabled: isEnabled,
    ageMs,
    bytes,
    keepPrevious: prefixes.map((prefix) => textDecoder.decode(prefix)),
    exclude: excluded.map((prefix) => textDecoder.decode(prefix)),
  }));
  return {
    ...(policies[0] as (typeof policies)[number]),
    retainedBytes: results.reduce((sum, { retainedBytes }) => sum + retainedBytes, 0),
    heldForMs: Math.max(...results.map(({ heldForMs = 0 }) => heldForMs)),
    isUniform: new Set(policies.map((policy) => JSON.stringify(policy))).size === 1,
  };
}
