/**
 * SENTINEL and ROLE, as far as clients need them to find a node. The other serving nodes are listed as replicas, but
 * every node takes writes, and so calls itself a master.
 */
import type { Address } from '@kvorum/common';
import { formatAddress, nodeName } from '@kvorum/common';
import type { Reply } from '../resp/reply.ts';
import { fail, map, NO_ARRAY } from '../resp/reply.ts';
import type { Primary, Replica, Sentinel } from '../services/sentinel.ts';
import type { SessionCommand, SessionCommands } from './session-command.ts';
import { withSubcommands } from './session-command.ts';
import type { SessionContext } from './session-context.ts';

export const sentinelCommands: SessionCommands = {
  sentinel: withSubcommands('sentinel', {
    'get-master-addr-by-name': { arity: 3, run: masterAddress },
    master: withName(master),
    masters: { arity: 2, run: masters },
    sentinels: withName(sentinels),
    // Only node-redis needs the confirmation. Predis sends SLAVES for each of PHP's requests, and must not wait.
    replicas: withName(async (sentinel) => replicaEntries(sentinel, await sentinel.confirmedReplicas())),
    slaves: withName((sentinel) => replicaEntries(sentinel, sentinel.replicas)),
  }),
  role: { arity: 1, run: () => ['master', 0, []] },
};

function withName(run: (sentinel: Sentinel) => Reply | Promise<Reply>): SessionCommand {
  return {
    arity: 3,
    run: ({ shared }, [name]) => {
      const { sentinel } = shared.services;
      if (name === sentinel.name) return run(sentinel);
      return fail(`ERR No such master with that name; use '${sentinel.name}', or change --redis-sentinel-name`);
    },
  };
}

async function masterAddress({ shared }: SessionContext, [name]: readonly string[]): Promise<Reply> {
  const { sentinel } = shared.services;
  const primary = name === sentinel.name ? await sentinel.primary() : undefined;
  return primary === undefined ? NO_ARRAY : [primary.address.host, String(primary.address.port)];
}

/** After an error, node-redis asks the next Sentinel. After `s_down`, it asks the same one again. */
async function master(sentinel: Sentinel): Promise<Reply> {
  const primary = await sentinel.confirmedPrimary();
  if (primary === undefined) fail('ERR this node knows no Redis port that reaches a quorum; ask another Sentinel');
  return masterEntry(sentinel, primary, primary.isUp ? 'master' : 's_down,master');
}

/** redis-py raises an error at `s_down`, so a brief suspicion must not show here. */
async function masters({ shared }: SessionContext): Promise<Reply> {
  const { sentinel } = shared.services;
  const primary = await sentinel.primary();
  return primary === undefined ? [] : [masterEntry(sentinel, primary, 'master')];
}

/** node-redis forgets a Sentinel with the flag `s_down`, so a node that is down keeps the plain flag. */
function sentinels({ others }: Sentinel): Reply {
  return others.map(({ node, address }) => map(fieldsOf(nodeName(node), address, 'sentinel')));
}

/**
 * Predis reads from replicas by default, and fails if ROLE then says `master`. It takes the fifth field for the flags,
 * so `disconnected` there keeps it at the primary. Other clients find the flags by name.
 */
async function replicaEntries(sentinel: Sentinel, replicas: readonly Replica[]): Promise<Reply> {
  const primary = replicas.length === 0 ? undefined : await sentinel.primary();
  if (primary === undefined) return [];
  const more = {
    'redis-replication': 'disconnected',
    'master-link-status': 'ok',
    'master-host': primary.address.host,
    'master-port': String(primary.address.port),
  };
  return replicas.map(({ address }) =>
    map([...fieldsOf(formatAddress(address), address, 'slave'), ...Object.entries(more).flat()]),
  );
}

function masterEntry({ name, replicas, others }: Sentinel, { address }: Primary, flags: string): Reply {
  const more = {
    'role-reported': 'master',
    'num-slaves': String(replicas.length),
    'num-other-sentinels': String(others.length),
  };
  return map([...fieldsOf(name, address, flags), ...Object.entries(more).flat()]);
}

function fieldsOf(name: string, { host, port }: Address, flags: string): string[] {
  return Object.entries({ name, ip: host, port: String(port), flags }).flat();
}
