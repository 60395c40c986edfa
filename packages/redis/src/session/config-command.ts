/** CONFIG GET, with what libraries and tools look for, and CONFIG SET for the one setting that can change. */
import { KvorumError } from '@kvorum/common';
import { checkPattern, Glob } from '../data/glob.ts';
import { DATABASES } from '../data/names.ts';
import { inPairs } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { echoed, fail, map, OK, syntaxError } from '../resp/reply.ts';
import { readEventFlags, writeEventFlags } from '../services/pubsub/event-setting.ts';
import { withSubcommands } from './session-command.ts';
import type { SessionContext } from './session-context.ts';

const EVENTS = 'notify-keyspace-events';

const FIXED_SETTINGS = {
  save: '',
  appendonly: 'yes',
  appendfsync: 'always',
  databases: String(DATABASES),
  maxmemory: '0',
  'maxmemory-policy': 'noeviction',
  timeout: '0',
};

/** In the order in which Redis shows them. No key is ever evicted, so `e` has no events. */
const SUPPORTED_FLAGS = ['x', 'e', 'K', 'E'];
const DECLINED_FLAGS = {
  A: 'all',
  g: 'generic',
  $: 'string',
  l: 'list',
  s: 'set',
  h: 'hash',
  z: 'sorted set',
  t: 'stream',
  m: 'key miss',
  d: 'module',
  n: 'new key',
};

export const config = withSubcommands('config', { get: { arity: -3, run: get }, set: { arity: -4, run: set } });

async function get({ shared }: SessionContext, patterns: readonly string[]): Promise<Reply> {
  checkPattern(patterns.join(''));
  const globs = patterns.map((pattern) => new Glob(pattern.toLowerCase()));
  const isWanted = (name: string): boolean => globs.some((glob) => glob.matches(name));
  const settings = Object.entries(FIXED_SETTINGS).filter(([name]) => isWanted(name));
  if (isWanted(EVENTS)) settings.push([EVENTS, await readEventFlags(shared.services.cluster)]);
  return map(settings.flat());
}

async function set({ client }: SessionContext, args: readonly string[]): Promise<Reply> {
  const flags = parseFlags(eventsValueIn(args));
  try {
    await writeEventFlags(client, flags);
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    if (cause.code === 'forbidden')
      fail(`NOPERM ${EVENTS} holds for the whole cluster; set it with a token that may write and has no prefixes`);
    // CONFIG as a whole does not count as a write, so the session would report this as not applied.
    if (cause.outcome === 'unknown') fail(`UNKNOWN ${EVENTS} may or may not have been set; set it again`);
    throw cause;
  }
  return OK;
}

function eventsValueIn(args: readonly string[]): string {
  if (args.length % 2 !== 0) syntaxError();
  for (const [at, [name]] of inPairs(args).entries()) {
    if (name.toLowerCase() !== EVENTS)
      refuse(name, `it is unsupported in Kvorum, which can set only ${EVENTS}; use the flags of "kvorum server"`);
    if (at > 0) refuse(name, 'duplicate parameter');
  }
  return args[1] as string;
}

function parseFlags(text: string): string {
  if (/[^Ag$lshzxeKEtmdn]/.test(text)) refuse(EVENTS, "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
  const declined = Object.entries(DECLINED_FLAGS).filter(([flag]) => text.includes(flag));
  if (declined.length > 0) {
    const names = declined.map(([flag, name]) => `'${flag}' (${name})`).join(', ');
    const remedy = "use 'Ex', 'Kx' or 'KEx' for expired keys, and PUBLISH or a Kvorum watch for other changes";
    refuse(EVENTS, `the events ${names} are unsupported in Kvorum; ${remedy}`);
  }
  return SUPPORTED_FLAGS.filter((flag) => text.includes(flag)).join('');
}

function refuse(name: string, cause: string): never {
  return fail(`ERR CONFIG SET failed (possibly related to argument '${echoed(name.slice(0, 128))}') - ${cause}`);
}
