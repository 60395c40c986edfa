/** Removes from replies what Redis leaves open, and keeps all other bytes. */
import { replyEnd } from '@kvorum/test-support/redis/resp-client';
import { inPairs } from '../../src/resp/encode-reply.ts';
import type { Words } from './random-commands.ts';
import { CALLING_SCRIPTS, TTL_STEP_S } from './random-commands.ts';

/** The first line of an aggregate, and its items as they were sent. Any other reply is all head. */
export function partsOf(reply: string): [head: string, items: string[]] {
  if (!/^[*~%>]/.test(reply)) return [reply, []];
  const start = reply.indexOf('\r\n') + 2;
  const items: string[] = [];
  for (let at = start; at < reply.length;) items.push(reply.slice(at, (at = replyEnd(reply, at) ?? Infinity)));
  return [reply.slice(0, start), items];
}

function withItems(reply: string, change: (items: string[]) => string[]): string {
  const [head, items] = partsOf(reply);
  return head + change(items).join('');
}

const sorted = (reply: string): string => withItems(reply, (items) => items.sort());
const sortedPairs = (reply: string): string =>
  withItems(reply, (items) => Array.from(inPairs(items), (pair) => pair.join('')).sort());
const masked = (reply: string): string =>
  /^(?:\$\d|,)/.test(reply) ? `${reply[0]}?` : withItems(reply, (items) => items.map(masked));
const inSteps =
  (step: number, now = () => 0) =>
  (reply: string) =>
    reply.replace(/^:(\d+)/, (_, left: string) => `:${Math.round((Number(left) - now()) / step)} steps`);

const OPEN: Partial<Record<string, (reply: string) => string>> = {
  smembers: sorted,
  sunion: sorted,
  sinter: sorted,
  sdiff: sorted,
  srandmember: masked,
  zrandmember: masked,
  hrandfield: masked,
  expiretime: inSteps(TTL_STEP_S, () => Date.now() / 1000),
  pexpiretime: inSteps(1000 * TTL_STEP_S, Date.now),
  keys: sorted,
  sscan: (reply) => withItems(reply, (items) => items.map(sorted)),
  spop: masked,
  time: masked,
  memory: (reply) => reply.replace(/^:\d+/, ':?').replace(/^(-ERR unknown subcommand '\w*').*/, '$1'),
  ttl: inSteps(TTL_STEP_S),
  pttl: inSteps(1000 * TTL_STEP_S),
  hello: (reply) => reply.replace(/\$\d\r\n7\.0\.\d+/, '7.0').replace(/(\r\nid\r\n:)\d+/, '$1?'),
};

/** The fields of CLIENT INFO that depend on the socket or the server. */
const OPEN_FIELDS = /\b(id|l?addr|fd|age|idle|flags|qbuf|free|mem|rb[sp]|obl|oll|omem)=\S+/g;

/** A large hash has no order. */
const OPEN_IF_LARGE: typeof OPEN = { ...OPEN, hgetall: sortedPairs, hkeys: sorted, hvals: sorted };

function comparable([name = '', ...args]: Words, reply: string, open: typeof OPEN): string {
  if (/^eval(?:_ro)?$/.test(name) && CALLING_SCRIPTS.includes(args[0] ?? '')) {
    const called = args.slice(2 + Number(args[1]));
    // A Lua table has no order.
    if (args[0]?.includes('setresp') && /^(?:hgetall|xread)$/i.test(called[0] ?? '')) return sortedPairs(reply);
    return comparable(called, reply, open);
  }
  // The gateway's errors also say that a command is unsupported.
  return (
    open[name.toLowerCase()]?.(reply) ??
    reply
      .replace(
        /^([$=])\d+(\r\n(?:txt:)?id=.*)/,
        (_, type: string, line: string) => type + line.replaceAll(OPEN_FIELDS, '$1'),
      )
      .replace(/^(-ERR unknown (?:sub)?command '\w*').*/, '$1')
      .replace(/^(?:\*2\r\n.*\r\n\$\d+\r\n|-)(ERR Unknown Redis command called from script).*/, '$1')
  );
}

/** Follows one connection, to know which commands an EXEC answers. */
export class ComparableReplies {
  readonly #open: typeof OPEN;
  #queued: Words[] = [];

  constructor(hasLargeHashes: boolean) {
    this.#open = hasLargeHashes ? OPEN_IF_LARGE : OPEN;
  }

  of(words: Words, reply: string): string {
    const name = words[0]?.toLowerCase();
    if (name === 'multi' && reply === '+OK\r\n') this.#queued = [];
    if (reply === '+QUEUED\r\n') this.#queued.push(words);
    if (name !== 'exec') return comparable(words, reply, this.#open);
    return withItems(reply, (items) =>
      items.map((item, index) => comparable(this.#queued[index] ?? [], item, this.#open)),
    );
  }
}
