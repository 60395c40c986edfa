/** The flags and the help text of `kvorum local`. */
import { parseArgs } from 'node:util';
import { FIRST_PORT, NODES_MAX } from './local-cluster.ts';
import { PORT_MAX } from './ports.ts';

export const help = `Usage: kvorum local [-p PORT] [--redis-port PORT] [--redis-allow-flush] [--no-prompt] [--continue-on-error]

Starts three servers on this machine and opens a prompt on them; leaving the prompt stops them. Their data and logs stay in
.kvorum/local of the directory it is started in, which Git ignores. A server that dies is restarted. Without a terminal,
standard input is a script, and its end or its first failed command stops the servers.
Data of release 0.0, in the folders node-1..3, is migrated at the first start; those folders are kept.
The servers listen on loopback without TLS, and ignore KVORUM_* variables.
The command exits only after its servers have ended, also on a signal or an error.

It prints the link to a dashboard that can also kill, pause, restart and add nodes (up to ${NODES_MAX} in all) and run a small load.
The link contains a token that is valid until the command exits; without a prompt, the link goes to standard error.
The command "dashboard" prints it again.
A node that is killed there stays down until it is restarted. Added nodes start again with the cluster.

  -p, --port PORT    the first of three ports (default: ${FIRST_PORT}, others if they are taken; 0 picks free ports)
  --redis-port PORT  serve the Redis protocol: the first server there (0 picks a free port), the others on free ports.
                     All are printed, and each is a Sentinel for the master name "kvorum".
                     In a new cluster, the first server leads all partitions, as after "kvorum cluster set leaders single"
  --redis-allow-flush
                     allow FLUSHALL, and FLUSHDB in database 0, which also delete the keys of Kvorum's own clients
  --no-prompt        read no input, print "Ready: URL" once the servers serve, and run until SIGTERM or Ctrl-C.
                     SIGHUP stops it only if its output goes to a terminal. npx does not forward SIGTERM to it
  --continue-on-error
                     run the rest of a script after a command has failed
  -h, --help         show this help

Examples:
  kvorum local
  kvorum local --redis-port 6379
  kvorum local --no-prompt > kvorum.log &
  printf 'put a 1\\nget a\\n' | kvorum local
`;

export interface Flags {
  readonly firstPort: number;
  readonly redisPort: number | undefined;
  readonly redisAllowFlush: boolean;
  readonly noPrompt: boolean;
  readonly continueOnError: boolean;
}

/** Undefined: help is asked for. */
export function parseFlags(argv: readonly string[]): Flags | undefined {
  const options = {
    port: { type: 'string', short: 'p' },
    'redis-port': { type: 'string' },
    'redis-allow-flush': { type: 'boolean' },
    'no-prompt': { type: 'boolean' },
    'continue-on-error': { type: 'boolean' },
    help: { type: 'boolean', short: 'h' },
  } as const;
  const { values } = parseArgs({ args: [...argv], options });
  if (values.help === true) return undefined;
  const { port = String(FIRST_PORT), 'redis-port': redisPort } = values;
  return {
    firstPort: parsePort(port, PORT_MAX - 2),
    redisPort: redisPort === undefined ? undefined : parsePort(redisPort, PORT_MAX),
    redisAllowFlush: values['redis-allow-flush'] === true,
    noPrompt: values['no-prompt'] === true,
    continueOnError: values['continue-on-error'] === true,
  };
}

function parsePort(text: string, max: number): number {
  if (/^\d+$/.test(text) && Number(text) <= max) return Number(text);
  throw new Error(`a port is a whole number from 0 to ${max}, not "${text}"`);
}
