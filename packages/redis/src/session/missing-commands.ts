/** Finds the commands that the programs of a Redis server have used, and that the Redis port lacks. Stateless. */
import { allCommands } from './table.ts';

/** The commands of operators, replicas and monitors. Any other counts as a data command, including those of modules. */
const ADMINISTRATION = new Set(
  `acl asking bgrewriteaof bgsave client cluster command commandlog config debug failover function|dump function|list
  function|stats host: lastsave latency lolwut memory migrate module monitor pfdebug pfselftest post psync readonly
  readwrite replconf replicaof restore-asking role save script shutdown slaveof slowlog sync`.split(/\s+/),
);
/** An earlier import or dry run may have sent this. */
const SENT_BY_IMPORT = 'hpttl';

/** Takes the text of INFO commandstats, and returns sorted names such as "FUNCTION LOAD". */
export function missingCommands(commandStats: string): string[] {
  const used = Array.from(commandStats.matchAll(/^cmdstat_(\S+):calls=[1-9]/gm), ([, name = '']) => name.toLowerCase());
  const missing = [...new Set(used)].filter(isMissing);
  return missing.map((name) => name.replace('|', ' ').toUpperCase()).sort();
}

function isMissing(fullName: string): boolean {
  const [name = '', subcommand] = fullName.split('|');
  if (ADMINISTRATION.has(name) || ADMINISTRATION.has(fullName) || name === SENT_BY_IMPORT) return false;
  const command = allCommands.get(name);
  return command === undefined || (subcommand !== undefined && !command.subcommands?.includes(subcommand));
}
