/**
 * Runs one parsed command against the cluster.
 */
import type { KvorumError, Layout } from '@kvorum/common';
import { formatAddress, groupOfKey, keyHash, nodeName } from '@kvorum/common';
import type { CallOptions, Client, Expectation, RangeOptions, ReadLevel, ServedBy } from '@kvorum/client';
import { keyBytes } from '@kvorum/client';
import type { BackupContext } from './backup-file.ts';
import { restoreBackup, saveBackup } from './backup-file.ts';
import type { AskOptions } from './cluster-view.ts';
import { viewCluster } from './cluster-view.ts';
import { counted } from './cluster/change-text.ts';
import type { ForegroundCommand } from './foreground.ts';
import { deletePrefix } from './keys/delete-prefix.ts';
import { getMany } from './keys/mget.ts';
import { runTtlCommand } from './keys/ttl.ts';
import { runLeaseCommand } from './leases/lease-command.ts';
import { runLocksCommand } from './locks/locks-command.ts';
import type { ParsedCommand, Range } from './parse-command.ts';
import type { Listing, Result } from './result.ts';
import type { Commit } from './transactions/transaction-block.ts';
import type { ValueSource } from './value-source.ts';
import { UsageError } from './words.ts';
import { guardOption } from './keys/write-flags.ts';

export type SessionCommand = Extract<
  ParsedCommand,
  { readonly name: 'level' | 'timing' | 'history' | 'dashboard' | 'help' }
>;

/** The commands that ask the cluster for one result. */
export type ClusterCommand =
  | Commit
  | Exclude<
      ParsedCommand,
      SessionCommand | ForegroundCommand | { readonly name: 'exit' | 'txn' | 'check' | 'commit' | 'discard' }
    >;

export interface ExecuteOptions extends BackupContext {
  /** Of reads that ask for none. */
  readonly level: ReadLevel | undefined;
  readonly values: ValueSource;
  readonly onServed: (served: ServedBy) => void;
}

export async function execute(
  client: Client,
  command: ClusterCommand,
  options: ExecuteOptions,
): Promise<Result | Listing> {
  const call: CallOptions = { timeoutMs: options.timeoutMs, signal: options.signal, onServed: options.onServed };
  const rangeOf = ({ prefix, from, to, level = options.level, fallback }: Range): RangeOptions => {
    return { ...call, prefix, from, to, level, fallback };
  };
  switch (command.name) {
    case 'get': {
      await layoutOf(client, call);
      const { raw, level = options.level, fallback } = command;
      const key = command.key.bytes;
      return { type: 'value', key, found: await client.get(key, { ...call, level, fallback }), raw };
    }
    case 'mget': {
      await layoutOf(client, call);
      const { keys, level = options.level, fallback } = command;
      return getMany(client, keys, { ...call, level, fallback });
    }
    case 'scan':
    case 'keys': {
      await layoutOf(client, call);
      const { name, reverse, limit, cursor } = command;
      return { type: 'listing', command: name, entries: client[name]({ ...rangeOf(command), reverse, limit, cursor }) };
    }
    case 'count': {
      await layoutOf(client, call);
      return { type: 'counted', count: await client.count(rangeOf(command)) };
    }
    case 'put': {
      const value = await options.values.read(command.value);
      await layoutOf(client, call);
      const key = command.key.bytes;
      const { version } = await client.put(key, value, { ...call, ...command.expiry, ...guardOption(command) });
      return { type: 'written', command: 'put', key, version };
    }
    case 'cas':
      return compareAndSet(client, command, options, call);
    case 'delete': {
      await layoutOf(client, call);
      if ('prefix' in command) return deletePrefix(client, command, call, options.onProgress);
      const key = command.key.bytes;
      const { existed, version } = await client.delete(key, { ...call, ...guardOption(command) });
      return { type: 'deleted', key, existed, version };
    }
    case 'add': {
      await layoutOf(client, call);
      const key = command.key.bytes;
      const { value, version } = await client.add(key, command.delta, {
        ...call,
        ...command.expiry,
        ...guardOption(command),
      });
      return { type: 'added', key, value, version };
    }
    case 'commit':
      await layoutOf(client, call);
      return command.transaction.commit(call);
    case 'ttl':
    case 'touch':
    case 'persist':
      await layoutOf(client, call);
      return runTtlCommand(client, command, call);
    case 'lease':
      await layoutOf(client, call);
      return runLeaseCommand(client, command, { signal: call.signal, timeoutMs: call.timeoutMs });
    case 'import':
      return (await import('./transfer/import-keys.ts')).importKeys(client, command, options);
    case 'locks':
      await layoutOf(client, call);
      return runLocksCommand(client, command, { signal: call.signal, timeoutMs: call.timeoutMs });
    case 'backup':
      return saveBackup(client, command, options);
    case 'restore':
      return restoreBackup(client, command, options);
    case 'verify': {
      const onProgress = (keys: number): void => options.onProgress(`verify: ${counted(keys, 'key')}`);
      const { timeoutMs, signal } = options;
      return { type: 'verified', ...(await client.verify({ timeoutMs, signal, onProgress })) };
    }
    case 'where':
      return where(client, command.key.bytes, options, call);
    case 'token': {
      const token = client.session.token();
      if (token === undefined)
        throw new UsageError('this session has not seen anything yet: read or write a key first');
      return { type: 'token', token };
    }
    case 'status':
      return clusterStatus(client, options, call);
    case 'nodes':
      return { type: 'nodes', nodes: (await view(client, options, call)).nodes };
    case 'groups':
      return { type: 'groups', groups: (await view(client, options, call)).groups };
    case 'node': {
      const { nodes } = await view(client, options, call);
      const node = nodes.find((candidate) => candidate.id === command.id);
      if (node !== undefined) return { type: 'node', node };
      throw new UsageError(`there is no node ${nodeName(command.id)}; "nodes" lists them`);
    }
    case 'group': {
      const { groups } = await view(client, options, call);
      const group = groups.find((candidate) => candidate.id === command.id);
      if (group !== undefined) return { type: 'group', group };
      throw new UsageError(`there is no group ${command.id}; "groups" lists them`);
    }
  }
}

async function compareAndSet(
  client: Client,
  command: Extract<ClusterCommand, { readonly name: 'cas' }>,
  options: ExecuteOptions,
  call: CallOptions,
): Promise<Result> {
  const { expected } = command;
  const key = command.key.bytes;
  const expectation: Expectation =
    expected.type === 'version'
      ? { expectedVersion: expected.version }
      : { expected: expected.type === 'absent' ? undefined : await options.values.read(expected.value) };
  const next = await options.values.read(command.next);
  await layoutOf(client, call);
  const result = await client.cas(key, expectation, next, { ...call, ...command.expiry, ...guardOption(command) });
  const { version } = result;
  if (result.applied) return { type: 'written', command: 'cas', key, version };
  return { type: 'mismatch', key, version, value: result.value };
}

/** The first command of a session waits here for a server, and fails with a reason that names it. */
async function layoutOf(client: Client, call: CallOptions): Promise<Layout> {
  return client.layout ?? (await client.ready(call));
}

async function view(client: Client, options: AskOptions, call: CallOptions) {
  const layout = await layoutOf(client, call);
  return viewCluster(client, layout, options);
}

async function where(client: Client, key: Uint8Array, options: ExecuteOptions, call: CallOptions): Promise<Result> {
  const bytes = keyBytes(key);
  const layout = await layoutOf(client, call);
  const id = groupOfKey(layout, bytes);
  const { nodes, groups } = await viewCluster(client, layout, options);
  const group = groups.find((candidate) => candidate.id === id);
  const members = (group?.members ?? []).map((member) => ({
    id: member,
    address: nodes.find((node) => node.id === member)?.address ?? '',
  }));
  return { type: 'where', key, hash: keyHash(layout, bytes), group: id, members, leader: group?.leader ?? 0 };
}

/** Of a cluster that is still being formed there is no layout, but its nodes answer. */
export async function clusterStatus(client: Client, options: AskOptions, call: CallOptions): Promise<Result> {
  if (client.layout !== undefined) return { type: 'status', view: await view(client, options, call) };
  const formed = new AbortController();
  const signal = call.signal ? AbortSignal.any([call.signal, formed.signal]) : formed.signal;
  const untilFormed = { ...call, signal };
  const ready = client.ready(untilFormed);
  const forming = firstForming(client, untilFormed).then((found) => found ?? ready.then(() => undefined));
  try {
    const first = await Promise.race([ready.then(() => undefined), forming]);
    return first ?? { type: 'status', view: await view(client, options, call) };
  } finally {
    formed.abort();
    await Promise.allSettled([ready, forming]);
  }
}

async function firstForming(client: Client, call: CallOptions): Promise<Result | undefined> {
  for (const server of client.servers) {
    try {
      const { state, present = 1, wanted = 0 } = await client.inspect(server, call);
      if (state === 'forming') return { type: 'forming', address: formatAddress(server), present, wanted };
    } catch (error) {
      if ((error as KvorumError).code === 'cancelled') throw error;
    }
  }
  return undefined;
}
