/**
 * Binds the operator's calls to a client: backup, restore, verify, inspect, cluster changes and tokens.
 */
import { setMaxListeners } from 'node:events';
import type { Address } from '@kvorum/common';
import { formatAddress, KvorumError, METADATA_GROUP } from '@kvorum/common';
import { defaultClientTimings } from '../core/index.ts';
import { enforceSecurity } from './access/token-management.ts';
import { checkSignal } from './arguments.ts';
import type { BackupOptions } from './backup.ts';
import { backupOf } from './backup.ts';
import type { Client } from './client.ts';
import { clusterChanges } from './cluster/cluster-changes.ts';
import type { ClusterOptions } from './cluster/cluster.ts';
import type { ClusterContext } from './cluster/survey.ts';
import { withCommands } from './command-scope.ts';
import type { ClientContext } from './context.ts';
import { finalizeUpgrade } from './finalize.ts';
import type { CallOptions } from './key-value.ts';
import type { NodeStatus } from './node-status.ts';
import { parseNodeStatus } from './node-status.ts';
import { countKeys } from './range-reads.ts';
import { fenceForRestore } from './restore-fence.ts';
import type { RestoreTarget } from './restore.ts';
import { restoreInto, verifyBackup } from './restore.ts';
import { settleOnce } from './settle-once.ts';
import { warnOfUnknownOptions } from './unknown-options.ts';
import type { Verification } from './verify.ts';
import { verifyGroups } from './verify.ts';

const doNothing = (): void => undefined;

export function clusterCalls(context: ClientContext): Client['cluster'] {
  return {
    ...clusterChanges((options) => clusterContext(context, options)),
    enforceSecurity: async (options = {}) => {
      warnOfUnknownOptions.enforceSecurity(options);
      return enforceSecurity(await clusterContext(context, options));
    },
    finalize: async (options = {}) => {
      warnOfUnknownOptions.finalize(options);
      const settings = { timeoutMs: context.timeoutOf(options), signal: checkSignal(options) };
      return finalizeUpgrade(context.core, await context.ready(options), settings);
    },
  };
}

export async function clusterContext(context: ClientContext, options: ClusterOptions): Promise<ClusterContext> {
  const timeoutMs = context.timeoutOf(options);
  const signal = checkSignal(options);
  // A survey has a request in flight for each node.
  if (signal !== undefined) setMaxListeners(0, signal);
  const { core, connections } = context;
  return { core, seeds: connections.seeds, layout: await context.ready(options), timeoutMs, signal };
}

export async function* backUp(
  context: ClientContext,
  options: BackupOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  warnOfUnknownOptions.backup(options);
  const { clusterId } = context.core.layout ?? (await context.ready(options));
  yield* backupOf(context.core, clusterId, await context.dataGroups(options), backupSettings(context, options));
}

export async function restore(
  context: ClientContext,
  read: () => AsyncIterable<Uint8Array>,
  options: BackupOptions,
): Promise<number> {
  warnOfUnknownOptions.restore(options);
  const { core } = context;
  const { timeoutMs, signal, onProgress } = backupSettings(context, options);
  const backup = await verifyBackup(read, signal);
  const layout = core.layout ?? (await context.ready(options));
  core.goBeyond(backup.revision);
  await withCommands(core, { timeoutMs, signal }, (execute) => {
    const target: RestoreTarget = {
      layout,
      execute,
      countKeys: () => countKeys(context, { timeoutMs, signal }),
      fence: (groups) => fenceForRestore(execute, groups, backup, context.clock.wallMs()),
    };
    return restoreInto(target, backup, onProgress);
  });
  return backup.keys;
}

export async function verify(context: ClientContext, options: BackupOptions): Promise<Verification> {
  warnOfUnknownOptions.verify(options);
  const { groups } = context.core.layout ?? (await context.ready(options));
  const ofKeys = groups.filter(({ id }) => id !== METADATA_GROUP);
  return verifyGroups(context.core, ofKeys, backupSettings(context, options));
}

function backupSettings(context: ClientContext, options: BackupOptions) {
  const { signal, onProgress = doNothing } = options;
  return {
    timeoutMs: context.timeoutOf(options),
    signal,
    onProgress,
    timings: defaultClientTimings,
    clock: context.clock,
  };
}

export function inspect(context: ClientContext, address: Address, options: CallOptions): Promise<NodeStatus> {
  warnOfUnknownOptions.inspect(options);
  const { core, connections } = context;
  const timeoutMs = context.timeoutOf(options);
  const name = formatAddress(address);
  return settleOnce(options.signal, (settle) => {
    core.ask(address, { type: 'status' }, timeoutMs, (reply) => {
      if (reply instanceof KvorumError) {
        const trouble = connections.transport.trouble(address);
        const code = trouble?.otherVersion ? 'unsupported-version' : reply.code;
        const message = trouble === undefined ? reply.message : connections.describeTrouble(address);
        settle(reply.code === 'closed' ? reply : new KvorumError(code, message));
        return;
      }
      if (reply.type === 'refused') return settle(new KvorumError(reply.code, `${name}: ${reply.message}`));
      const status = reply.type === 'status' ? parseNodeStatus(reply.json) : undefined;
      settle(status ?? new KvorumError('unavailable', `${name}: the server sent a malformed status`));
    });
    return {
      cancel: () => new KvorumError('cancelled', 'the status request was cancelled'),
      release: () => undefined,
    };
  });
}
