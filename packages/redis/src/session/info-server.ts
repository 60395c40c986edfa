/** The server section of INFO, which describes the node's process. */
import { createHash, randomBytes } from 'node:crypto';
import os from 'node:os';
import { TICK_MS } from '../shared.ts';
import type { CallerContext } from './session-context.ts';

/** The version whose replies the gateway gives. */
export const REDIS_VERSION = '7.0.0';

const DAY_S = 24 * 60 * 60;
/** Redis's clock for idle times is the Unix time in seconds, cut to 24 bits. */
const LRU_CLOCK_PERIOD_S = 2 ** 24;
const RUN_ID = randomBytes(20).toString('hex');
/** What Redis reports if it was built outside a Git checkout, and without GCC. */
const UNKNOWN = { commit: '00000000', compiler: '0.0.0' };
/** How Node.js waits for sockets, on the systems that do not use kqueue. */
const POLLING_APIS: Partial<Record<NodeJS.Platform, string>> = { linux: 'epoll', win32: 'iocp' };

export function serverFields({ shared, peer, seesAllKeys }: CallerContext): Record<string, string | number> {
  const nowMs = Date.now();
  const uptimeS = Math.floor(process.uptime());
  return {
    redis_version: REDIS_VERSION,
    kvorum_version: shared.release,
    redis_git_sha1: UNKNOWN.commit,
    redis_git_dirty: 0,
    redis_build_id: createHash('sha256').update(shared.release).digest('hex').slice(0, 16),
    redis_mode: 'standalone',
    os: `${os.type()} ${os.release()} ${os.machine()}`,
    arch_bits: ['arm', 'ia32'].includes(process.arch) ? 32 : 64,
    multiplexing_api: POLLING_APIS[process.platform] ?? 'kqueue',
    gcc_version: UNKNOWN.compiler,
    process_id: process.pid,
    process_supervised: 'no',
    run_id: RUN_ID,
    tcp_port: peer.localAddress.slice(peer.localAddress.lastIndexOf(':') + 1),
    server_time_usec: nowMs * 1000,
    uptime_in_seconds: uptimeS,
    uptime_in_days: Math.floor(uptimeS / DAY_S),
    hz: 1000 / TICK_MS,
    configured_hz: 1000 / TICK_MS,
    lru_clock: Math.floor(nowMs / 1000) % LRU_CLOCK_PERIOD_S,
    // A tenant learns no paths of the machine.
    ...(seesAllKeys && { executable: pathValue(process.execPath), config_file: pathValue(shared.configFile ?? '') }),
    io_threads_active: 0,
  };
}

/** Replies hold one byte per character, and a field is one line. */
function pathValue(path: string): string {
  return Buffer.from(path.replaceAll(/[\r\n]/g, ' ')).toString('latin1');
}
