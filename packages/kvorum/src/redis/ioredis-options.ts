/** Turns a Redis endpoint into the options of ioredis 6. Stateless. */
import { KvorumError } from '@kvorum/client';
import type { RedisEndpoint } from '@kvorum/client/internal';
import { LOOPBACK } from '@kvorum/common/internal';
import type { RedisConnectionOptions } from './connection-options.ts';
import { clusterConnector, DirectoryConnector } from './connectors.ts';
import type { Ioredis } from './installed-ioredis.ts';
import { WORKER_OPTIONS } from './worker-connections.ts';

/** The options that can change while a program runs. */
interface Login {
  readonly port?: number;
  readonly password?: string;
  readonly sentinelPassword?: string;
}

type ClusterEndpoint = Extract<RedisEndpoint, { type: 'cluster' }>;

const RETRY_STEP_MS = 50;
const RETRY_MS_MAX = 2000;

const FAILOVER = {
  // A frozen machine closes no connection, so only Sentinel's announcement moves a client that waits there.
  failoverDetector: true,
  connectTimeout: 2000,
  // This includes the handshakes, which take seconds on a slow link or a busy machine. A sentinel may be frozen.
  sentinelCommandTimeout: 3000,
  // The wait for the last replies of the former primary.
  disconnectTimeout: 200,
  // The default would miss the announcements of a restarted node for a minute.
  sentinelReconnectStrategy: () => 1000,
};

export function ioredisOptions(endpoint: RedisEndpoint, isWorker: boolean, ioredis?: Ioredis): RedisConnectionOptions {
  if (endpoint.type === 'cluster' && ioredis === undefined && !isWorker)
    throw new KvorumError(
      'unsupported',
      'the options for a cluster need the package ioredis, which was not found; install it, or in a bundle, add ' +
        `"import * as ioredis from 'ioredis'" and call redisOptions(db, { ioredis })`,
    );
  const issuedPasswords = new Set<string | undefined>();
  function currentLogin(): Login {
    const login = loginOf(endpoint);
    issuedPasswords.add(login.password);
    return login;
  }

  /** ioredis calls this on a connection's own copy of the options, from which it then reconnects. */
  function retryStrategy(this: Login | undefined, attempt: number): number {
    // A password that the application has put in stays.
    if (this?.password !== undefined && issuedPasswords.has(this.password)) Object.assign(this, currentLogin());
    return Math.min(RETRY_STEP_MS * attempt, RETRY_MS_MAX);
  }

  const route =
    endpoint.type === 'directory'
      ? { host: LOOPBACK, Connector: DirectoryConnector }
      : {
          ...sentinelOptions(endpoint),
          sentinelRetryStrategy: retryStrategy,
          Connector: ioredis && clusterConnector(ioredis),
        };
  const retries = isWorker ? WORKER_OPTIONS : { autoResendUnfulfilledCommands: false };
  return { ...route, ...currentLogin(), ...retries, retryStrategy };
}

function loginOf(endpoint: RedisEndpoint): Login {
  if (endpoint.type === 'directory') return endpoint.login();
  const token = endpoint.credentials?.().token;
  return token === undefined ? {} : { password: token, sentinelPassword: token };
}

/** A single node gets Sentinel mode too, because the cluster may grow. */
function sentinelOptions({ sentinelName, sentinels, credentials }: ClusterEndpoint) {
  const plain = { ...FAILOVER, name: sentinelName, sentinels: [...sentinels] };
  if (credentials === undefined) return plain;
  const tls = {
    // Each connection reads this, and so trusts a replaced CA file.
    get secureContext() {
      return credentials().context;
    },
    // Overrides NODE_TLS_REJECT_UNAUTHORIZED.
    rejectUnauthorized: true,
  };
  return { ...plain, tls, sentinelTLS: tls, enableTLSForSentinelMode: true };
}
