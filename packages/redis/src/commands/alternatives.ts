/**
 * The commands that the gateway lacks, with what to use instead. A name without a subcommand stands for all of its
 * subcommands. `npm run docs` generates docs/reference/redis-missing-commands.md from these rows.
 */

export const ALTERNATIVES: readonly (readonly [commands: string, advice: string])[] = [
  ['SORT, SORT_RO', 'use a sorted set, or sort in a script or in your program'],
  ['LCS', 'read the strings with MGET, and compare them in your program'],
  ['SWAPDB', 'use RENAME in a MULTI, or SELECT the other database'],
  ['RANDOMKEY', 'use SCAN, or keep the names in a set and use SRANDMEMBER'],
  ['OBJECT', 'use TYPE or MEMORY USAGE'],
  ['DUMP, RESTORE, RESTORE-ASKING, MIGRATE', 'use COPY, or "kvorum client export" and "kvorum client import"'],
  ['FUNCTION, FCALL, FCALL_RO, MODULE', 'use Lua scripts with EVAL'],
  ['SCRIPT KILL', 'wait for the time limit, which stops the script and discards its writes'],
  ['SCRIPT DEBUG', 'debug the script on a Redis server'],
  ['PFDEBUG, PFSELFTEST', 'inspect a counter with PFCOUNT or GET'],
  [
    'CLUSTER, ASKING, READONLY, READWRITE',
    "use your client's standalone or Sentinel mode, because every node serves every key",
  ],
  [
    'REPLICAOF, SLAVEOF, SYNC, PSYNC, REPLCONF, FAILOVER',
    'manage the replicas with "kvorum cluster", and copy a Redis server with "kvorum client import"',
  ],
  [
    'SAVE, BGSAVE, BGREWRITEAOF, LASTSAVE',
    'use "kvorum client backup" for a copy, because acknowledged writes are on disk already',
  ],
  ['SHUTDOWN', "send SIGTERM to the node's process"],
  ['ACL', 'create a token with "kvorum token create", and use it as the password'],
  ['MONITOR', 'follow changes with "kvorum client watch"'],
  [
    'CLIENT TRACKING, CLIENT TRACKINGINFO, CLIENT CACHING, CLIENT GETREDIR',
    'turn client-side caching off, or invalidate caches with PUBLISH',
  ],
  ['CLIENT KILL, CLIENT UNBLOCK', 'close the connection at its client, or revoke its token'],
  ['CLIENT PAUSE, CLIENT UNPAUSE', 'omit it, because commands wait during a failover'],
  ['CLIENT REPLY', 'pipeline the commands, and discard their replies'],
  ['CLIENT NO-EVICT, MEMORY PURGE', 'set the memory budget of "kvorum server"'],
  ['CONFIG REWRITE', 'use the flags or the configuration file of "kvorum server"'],
  [
    'SLOWLOG, LATENCY, DEBUG, LOLWUT, CONFIG RESETSTAT, MEMORY DOCTOR, MEMORY STATS, MEMORY MALLOC-STATS',
    "use INFO, or the node's metrics",
  ],
  ['COMMAND GETKEYS, COMMAND GETKEYSANDFLAGS', 'use COMMAND INFO'],
  [
    'CLIENT HELP, COMMAND HELP, CONFIG HELP, MEMORY HELP, PUBSUB HELP, SCRIPT HELP',
    "see the list of Redis commands in Kvorum's reference",
  ],
  [
    'HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT, HEXPIRETIME, HPEXPIRETIME, HTTL, HPTTL, HPERSIST',
    'give each expiring field a key of its own, and use EXPIRE',
  ],
];

const adviceByName = new Map(
  ALTERNATIVES.flatMap(([commands, advice]) => commands.split(', ').map((name) => [name, advice] as const)),
);

/** Appends the advice for a command, or else `otherwise`, to an error. Clients probe for the error's beginning. */
export function withAlternative(error: string, name: string, otherwise?: string): string {
  const advice = adviceByName.get(name.toUpperCase()) ?? otherwise;
  return advice === undefined ? error : `${error}; ${advice}`;
}
