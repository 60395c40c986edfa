/** The commands that set up a connection. */
import { clientsOf } from '@kvorum/client/internal';
import { parseInteger } from '../data/numbers.ts';
import type { Reply } from '../resp/reply.ts';
import { echoed, fail, map, OK, status, syntaxError } from '../resp/reply.ts';
import { REDIS_VERSION } from './info-server.ts';
import { clientInfo } from './server-commands.ts';
import type { SessionCommands } from './session-command.ts';
import { withSubcommands } from './session-command.ts';
import type { SessionContext } from './session-context.ts';

const NAME_BYTES_MAX = 1024;
const NO_PASSWORD =
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?';
const HELLO_NEEDS_AUTH =
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used ' +
  'to authenticate the client and select the RESP protocol version at the same time';

export const connectionCommands: SessionCommands = {
  auth: {
    arity: -2,
    run: (session, args) => {
      if (args.length > 2) syntaxError();
      if (args.length === 1 && !session.peer.takesTokens) fail(NO_PASSWORD);
      session.logIn(args.at(-1));
      return OK;
    },
  },
  hello: { arity: -1, run: hello },
  quit: {
    arity: -1,
    run: (session) => {
      session.hasEnded = true;
      return OK;
    },
  },
  reset: {
    arity: 1,
    run: (session) => {
      session.reset();
      return status('RESET');
    },
  },
  client: withSubcommands('client', {
    setname: { arity: 3, run: (session, [name]) => setName(session, name) },
    getname: { arity: 2, run: ({ name }) => name || null },
    id: { arity: 2, run: ({ id }) => id },
    info: { arity: 2, run: clientInfo },
    list: { arity: -2, run: listClients },
    setinfo: { arity: 4, run: (session, [what, value]) => setInfo(session, what, value) },
  }),
};

/**
 * Lists the Redis connections of all nodes that the caller may see. The nodes report groups, so a line has no id and no
 * port.
 */
async function listClients({ client }: SessionContext, args: readonly string[]): Promise<Reply> {
  if (args.length > 0) fail('ERR the filters of CLIENT LIST are unsupported in Kvorum');
  const groups = (await clientsOf(client, {}, {})).flatMap((node) => node.groups);
  const lines = groups.map(({ protocol, address, name, ageMs, connections }) => {
    const line = `id=0 addr=${address}:0 name=${name} age=${Math.floor(ageMs / 1000)} flags=N\n`;
    return protocol === 'redis' ? line.repeat(connections) : '';
  });
  return { type: 'verbatim', text: `txt:${lines.join('')}` };
}

function setInfo(session: SessionContext, what: string, value: string): Reply {
  if (!/^lib-(?:name|ver)$/i.test(what)) syntaxError();
  if (/^lib-name$/i.test(what)) session.awaitsReadyCheck = value.startsWith('ioredis');
  return OK;
}

function setName(session: SessionContext, name: string): Reply {
  if (/[^!-~]/.test(name)) fail('ERR Client names cannot contain spaces, newlines or special characters.');
  session.name = name.length <= NAME_BYTES_MAX ? name : fail(`ERR a client name has at most ${NAME_BYTES_MAX} bytes`);
  return OK;
}

function hello(session: SessionContext, [version = String(session.protocol), ...words]: readonly string[]): Reply {
  const protocol = parseInteger(version, 'ERR Protocol version is not an integer or out of range');
  if (protocol !== 2 && protocol !== 3) fail('NOPROTO unsupported protocol version');
  let password: string | undefined;
  let name: string | undefined;
  for (let at = 0; at < words.length; at += 1) {
    const option = words[at] as string;
    if (option.toLowerCase() === 'auth' && at + 2 < words.length) {
      at += 2;
      password = words[at];
    } else if (option.toLowerCase() === 'setname' && at + 1 < words.length) {
      at += 1;
      name = words[at];
    } else fail(`ERR Syntax error in HELLO option '${echoed(option.slice(0, 128))}'`);
  }
  if (password !== undefined) session.logIn(password);
  if (!session.isAuthenticated) fail(HELLO_NEEDS_AUTH);
  if (name !== undefined) setName(session, name);
  session.protocol = protocol;
  const fields = { server: 'redis', version: REDIS_VERSION, proto: protocol, id: session.id };
  return map([...Object.entries({ ...fields, mode: 'standalone', role: 'master' }).flat(), 'modules', []]);
}
