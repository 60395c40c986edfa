/** Implements `cluster.setHistory` and `cluster.purgeHistory`, which send one command to every data group. Stateless. */
import { KvorumError, NO_KEY, operationProblem, defaultLimits } from '@kvorum/common';
import type { HistoryPolicyResult, HistorySetCommand } from '@kvorum/common/internal';
import { HISTORY_BYTES_MAX, HISTORY_BYTES_MIN } from '@kvorum/common/internal';
import { withOutcome } from '../../core/procedures/errors.ts';
import { badArgument, checkFlag, checkInteger, rangeBytes } from '../arguments.ts';
import type { ClusterOptions } from '../cluster/cluster.ts';
import type { ClientContext } from '../context.ts';
import { resultIn, textDecoder, unexpected } from '../results.ts';
import { known, refuseUnknownOptions } from '../unknown-options.ts';
import type { HistoryAdministration, HistoryChange, HistorySettings } from './history.ts';

export function historyAdministration(context: ClientContext): HistoryAdministration {
  return {
    async setHistory(change, options = {}) {
      refuseUnknownOptions('cluster.setHistory', change ?? null, {
        enabled: true,
        ageMs: true,
        bytes: true,
        keepPrevious: true,
      });
      refuseUnknownOptions('cluster.setHistory', options, known.wait);
      return sendToAll(context, commandOf(change), options);
    },
    async purgeHistory(options = {}) {
      refuseUnknownOptions('cluster.purgeHistory', options, known.wait);
      return sendToAll(context, { ...commandOf({}), purges: true }, options);
    },
  };
}

function commandOf({ enabled, ageMs, bytes, keepPrevious }: HistoryChange): HistorySetCommand {
  checkFlag('enabled', enabled);
  const isList: boolean = Array.isArray(keepPrevious ?? []);
  if (!isList) throw badArgument('keepPrevious must be an array', keepPrevious);
  if (bytes !== undefined)
    checkInteger('the size of the history in bytes', bytes, HISTORY_BYTES_MIN, HISTORY_BYTES_MAX);
  const prefixes = keepPrevious?.map((prefix) => rangeBytes(prefix, 'a prefix').slice());
  const command = {
    type: 'history-set',
    key: NO_KEY,
    purges: false,
    isEnabled: enabled,
    ageMs,
    bytes,
    prefixes,
  } as const;
  const problem = operationProblem(command, defaultLimits);
  if (problem !== undefined) throw new KvorumError(problem.code, problem.message);
  return command;
}

async function sendToAll(
  context: ClientContext,
  command: HistorySetCommand,
  options: ClusterOptions,
): Promise<HistorySettings> {
  const sending = (await context.dataGroups(options)).map(async (group): Promise<HistoryPolicyResult> => {
    const result = resultIn((await context.submit(command, options, undefined, group)).reply);
    if (result.type !== 'history-policy') throw unexpected(result);
    return result;
  });
  const reached = (await Promise.allSettled(sending)).filter(({ status }) => status === 'fulfilled').length;
  const results = await Promise.all(sending).catch((cause: unknown) => {
    if (reached === 0 || !(cause instanceof KvorumError)) throw cause;
    const message = `${cause.message}; only ${reached} of ${sending.length} partitions have answered, so repeat the call`;
    throw withOutcome(new KvorumError(cause.code, message, { cause }), 'unknown');
  });
  const policies = results.map(({ isEnabled, ageMs, bytes, prefixes }) => ({
    enabled: isEnabled,
    ageMs,
    bytes,
    keepPrevious: prefixes.map((prefix) => textDecoder.decode(prefix)),
  }));
  return {
    ...(policies[0] as (typeof policies)[number]),
    retainedBytes: results.reduce((sum, { retainedBytes }) => sum + retainedBytes, 0),
    isUniform: new Set(policies.map((policy) => JSON.stringify(policy))).size === 1,
  };
}
