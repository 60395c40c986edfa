/** Finds out where a client's directory or cluster serves the Redis protocol, and what it asks for there. Stateless. */
import type { Address } from '@kvorum/common';
import { formatAddress, KvorumError, parseAddress } from '@kvorum/common';
import type { RedisLogin, NodeStatus as Reported } from '@kvorum/common/internal';
import { fieldsOf, SENTINEL_NAME_DEFAULT } from '@kvorum/common/internal';
import type { DialCredentials } from '../adapters/ws-dialer.ts';
import type { ClientContext } from '../calls/context.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import { requireAnswer, survey } from '../cluster/status/survey.ts';
import { clusterContext } from './administration.ts';

/** The functions return current values: a restart can change a login, and files with credentials can be replaced. */
export type RedisEndpoint =
  | { readonly type: 'directory'; readonly login: () => RedisLogin }
  | {
      readonly type: 'cluster';
      /** The Redis ports of the members that have answered, the primary last. Each of them names the others. */
      readonly sentinels: readonly Address[];
      readonly sentinelName: string;
      /** Undefined without TLS. */
      readonly credentials: (() => DialCredentials) | undefined;
    };

export async function findRedisEndpoint(context: ClientContext): Promise<RedisEndpoint> {
  const { transport } = context.connections;
  if (transport.serveRedis !== undefined) return { type: 'directory', login: await transport.serveRedis() };

  const surveyed = await survey(await clusterContext(context, {}));
  requireAnswer(surveyed);
  const serving = [...surveyed.statuses.values()].filter((status) => redisAddressOf(status) !== undefined);
  const [first] = serving;
  if (first === undefined) throw noRedisPort(surveyed.statuses.size === surveyed.layout.nodes.length);
  const { credentials } = transport;
  if (first.security?.mode === 'secured' && credentials?.().token === undefined) {
    throw new KvorumError(
      'unauthenticated',
      'the Redis port takes no certificate in place of a token; connect with a token from "kvorum token create"',
    );
  }
  const { redisPrimary, redisSentinelName } = fieldsOf<Reported>(first.raw);
  // A client that has lost the primary should ask another node first.
  const rankOf = (address: Address): number => (formatAddress(address) === redisPrimary ? 1 : 0);
  return {
    type: 'cluster',
    sentinels: serving.flatMap((status) => redisAddressOf(status) ?? []).sort((a, b) => rankOf(a) - rankOf(b)),
    sentinelName: typeof redisSentinelName === 'string' ? redisSentinelName : SENTINEL_NAME_DEFAULT,
    credentials,
  };
}

/** The address that the node advertises for its Redis port; undefined if it has no such port. */
function redisAddressOf({ address, raw }: NodeStatus): Address | undefined {
  const { redisPort, redisAdvertise } = fieldsOf<Reported>(raw);
  const { host = parseAddress(address)?.host, port = redisPort } = fieldsOf<Address>(redisAdvertise);
  return typeof host === 'string' && typeof port === 'number' ? { host, port } : undefined;
}

function noRedisPort(haveAllAnswered: boolean): KvorumError {
  const remedy = 'restart each node with --redis-port 6379 --redis-failover';
  return haveAllAnswered
    ? new KvorumError('unsupported', `the cluster has no Redis port; ${remedy}`)
    : new KvorumError('unavailable', `no node that answers has a Redis port; start the others, or ${remedy}`);
}
