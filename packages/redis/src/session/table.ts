/** All commands of the gateway, and the COMMAND command that lists them. */
import type { Command } from '../commands/command.ts';
import { dataCommandGroups, dataCommands } from '../commands/table.ts';
import type { Reply } from '../resp/reply.ts';
import { map, OK, status } from '../resp/reply.ts';
import { connectionCommands } from './connection-commands.ts';
import { keyspaceCommands } from './keyspace-commands.ts';
import { pubsubCommands } from './pubsub-commands.ts';
import { scriptCacheCommands } from './script-commands.ts';
import { sentinelCommands } from './sentinel-commands.ts';
import { serverCommands } from './server-commands.ts';
import type { SessionCommand, SessionCommands } from './session-command.ts';
import { withSubcommands } from './session-command.ts';

/** The session itself serves these, without waiting for earlier commands. */
const multiCommands = { multi: { arity: 1 }, exec: { arity: 1 }, discard: { arity: 1 }, unwatch: { arity: 1 } };

const watch: SessionCommand = {
  arity: -2,
  run: (session, keys) => session.multi.watch(session.store, session.database, keys).then(() => OK),
};

const command = withSubcommands(
  'command',
  {
    count: { arity: 2, run: () => allCommands.size },
    list: { arity: 2, run: () => [...allCommands.keys()] },
    info: { arity: -2, run: (_, names) => (names.length === 0 ? [...allCommands.keys()] : names).map(describe) },
    docs: { arity: -2, run: () => map([]) },
  },
  () => [...allCommands.keys()].map(describe),
);

const others: SessionCommands = {
  ...connectionCommands,
  ...serverCommands,
  ...sentinelCommands,
  ...keyspaceCommands,
  ...scriptCacheCommands,
  ...pubsubCommands,
  watch,
  command,
};

export const sessionCommands: ReadonlyMap<string, SessionCommand> = new Map(Object.entries(others));

/** Whether the session command reads or writes the selected database. */
export function sessionUsesDatabase(name: string): boolean {
  return name === 'watch' || Object.hasOwn(keyspaceCommands, name);
}

type Listed = Pick<SessionCommand, 'arity' | 'subcommands'>;

export const commandGroups: Readonly<Record<string, Readonly<Record<string, Listed>>>> = {
  ...dataCommandGroups,
  Keys: { ...dataCommandGroups.Keys, ...keyspaceCommands },
  Scripts: { ...dataCommandGroups.Scripts, ...scriptCacheCommands },
  'Pub/sub': { ...dataCommandGroups['Pub/sub'], ...pubsubCommands },
  Connection: { ...dataCommandGroups.Connection, ...connectionCommands },
  Transactions: { ...multiCommands, watch },
  Server: { ...serverCommands, command },
  Sentinel: sentinelCommands,
};

export const allCommands: ReadonlyMap<string, Listed> = new Map(
  Object.values(commandGroups).flatMap((group) => Object.entries(group)),
);

function describe(given: string): Reply {
  const name = given.toLowerCase();
  const arity = allCommands.get(name)?.arity;
  if (arity === undefined) return null;
  const data = name.startsWith('eval') ? undefined : dataCommands.get(name);
  const flags = data === undefined ? [] : [status(data.writes ? 'write' : 'readonly')];
  return [name, arity, { type: 'set', items: flags }, ...keyPositions(data), [], [], [], []];
}

/** The first key, the last and the step, found by asking the command for the keys among its own positions. */
function keyPositions(data: Command | undefined): number[] {
  // The words are no numbers, so keys that follow their count are left out, as in Redis.
  const positions = ['a', 'b', 'c', 'd'].slice(0, data && data.arity > 0 ? data.arity - 1 : undefined);
  const [first = 0, ...more] = data?.keys(positions as never).map((word) => positions.indexOf(word) + 1) ?? [];
  if (data === undefined || more[0] === undefined) return [first, first, Math.sign(first)];
  const takesMore = data.arity < 0 && more.at(-1) !== 2;
  return [first, takesMore ? -1 : Math.max(...more), more[0] - first];
}
