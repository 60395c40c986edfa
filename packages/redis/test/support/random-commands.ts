/**
 * Seeded commands for two connections. They avoid only what depends on timing, and the differences that the guide
 * lists.
 */
import { RandomStream } from '../../../../simulations/src/world/random-stream.ts';
import { ALGEBRA_GRAMMAR, ALGEBRA_PHRASES } from './algebra-grammar.ts';

export type Words = readonly string[];

/** Commands that one connection sends in one write. */
export interface Round {
  readonly connection: 0 | 1;
  readonly commands: readonly Words[];
}

/** All TTLs are different multiples of this, so no reply depends on how fast the test runs. */
export const TTL_STEP_S = 1000;
export const MARKER = '\xff\0kvorum-redis-1:';
export const INT64_MAX = '9223372036854775807';

const split = (text: string): string[] => text.split(' ');
const NO_INTEGERS = ['', ' 1', '1 ', ...split('+1 01 -0 1.0 1e2 x 9223372036854775808 -9223372036854775809')];
const LARGE = [
  INT64_MAX,
  ...split('-9223372036854775808 -9223372036854775807 9007199254740993 2147483648 -2147483649'),
];
const FLOATS = split(
  'inf -inf +inf Infinity nan -nan 0.1 -0 -0.0 .5 5. 1e3 1E-7 1e17 1e21 1e308 -1.7976931348623157e308 1e309 1e-400 5e-324 ' +
    '0x10 0x1p62 -0x1p62 5e18 -0x.8p1 0x 1e . 3.0000000000000004 123456789012345678 4503599627370496.5 0.30000000000000004 1_0 0b1',
);
/** The gateway refuses an increment beyond the range of a double. */
const INCREMENTS = FLOATS.filter((text) => !/e30\d/.test(text));
const ID_PART_MAX = '18446744073709551615';
const ODD_IDS = [
  '',
  ...split('0 0-0 0-1 - + $ x 1- -1 1-x 1-1-1 01-01 +1 1-+1 1.5 *-1 x-* 18446744073709551616 1-18446744073709551616'),
  ...[ID_PART_MAX, `3-${ID_PART_MAX}`, `${ID_PART_MAX}-${ID_PART_MAX}`],
];
const BINARY = ['', '\0', 'a\r\nb', '\xff\xfe', '\xc3\xa5', 'a b', '*', '[a]', 'a\\', '-', '^', '__proto__'];
const MARKED = [MARKER, `${MARKER}list:1:a`, `${MARKER}string:1:a`, `${MARKER}hash:`, MARKER.slice(0, -1)];
const KEYS_OF = {
  string: ['s', '{t}s', 'n\xff\0\r\n'],
  hash: ['h', '{t}h'],
  set: ['e', 'e*'],
  zset: ['z', '[z]'],
  list: ['l', 'l\\-'],
  stream: ['x1', '{t}x'],
};
export const KEYS = Object.values(KEYS_OF).flat();
export const DATABASES = ['0', '1', '15'];

/**
 * The arguments of each command. `<name>` is drawn from `draw`, `[a|b]` is optional, and `{a|b}` comes up to three
 * times.
 */
export const GRAMMAR: Readonly<Record<string, string>> = {
  get: '<string>',
  set: '<string> <value> {nx|xx|get|keepttl|ex <ex>|px <px>|exat <exat>|pxat <pxat>}',
  setnx: '<string> <value>',
  setex: '<string> <ex> <value>',
  psetex: '<string> <px> <value>',
  getset: '<string> <value>',
  getdel: '<string>',
  getex: '<string> {persist|persist|ex <ex>|px <px>|exat <exat>|pxat <pxat>|keepttl}',
  mget: '<key> {<key>}',
  mset: '<string> <value> {<string> <value>}',
  msetnx: '<string> <value> {<string> <value>}',
  append: '<string> <value>',
  strlen: '<string>',
  incr: '<string>',
  decr: '<string>',
  incrby: '<string> <integer>',
  decrby: '<string> <integer>',
  incrbyfloat: '<string> <increment>',
  getbit: '<string> <offset>',
  setbit: '<string> <offset> <bit>',
  bitcount: '<string> [<index> <index>|<index> <index> <unit>]',
  bitpos: '<string> <bit> [<index>|<index> <index>|<index> <index> <unit>]',
  bitop: '<operator> <string> <string> {<string>}',
  bitfield: '<string> [overflow <overflow>] {<field>} {<field>|overflow <overflow>}',
  bitfield_ro: '<string> {get <width> <offset>|get <width> <offset>|<field>}',
  pfadd: '<counter> {<member>} {<score>}',
  pfcount: '<counter> {<counter>|<key>}',
  pfmerge: '<counter> {<counter>|<key>}',
  keys: '<glob>',
  del: '<key> [<key>]',
  unlink: '<key> [<key>]',
  exists: '<key> {<key>}',
  type: '<key>',
  rename: '<key> <key>',
  renamenx: '<key> <key>',
  copy: '<key> <key> {replace|replace|db <database>|db <integer>}',
  touch: '<key> {<key>}',
  memory: 'usage <key> [samples <integer>|samples|x 1]',
  expire: '<key> <ex> {nx|xx|gt|lt}',
  pexpire: '<key> <px> {nx|xx|gt|lt}',
  expireat: '<key> <exat> [nx|xx|gt|lt]',
  pexpireat: '<key> <pxat> [nx|xx|gt|lt]',
  ttl: '<key>',
  pttl: '<key>',
  persist: '<key>',
  hset: '<hash> <member> <value> {<member> <value>}',
  hsetnx: '<hash> <member> <value>',
  hmset: '<hash> <member> <value> {<member> <value>}',
  hget: '<hash> <member>',
  hmget: '<hash> <member> {<member>}',
  hgetall: '<hash>',
  hdel: '<hash> <member> {<member>}',
  hexists: '<hash> <member>',
  hlen: '<hash>',
  hkeys: '<hash>',
  hvals: '<hash>',
  hincrby: '<hash> <member> <integer>',
  hincrbyfloat: '<hash> <member> <increment>',
  hstrlen: '<hash> <member>',
  hscan: '<hash> <cursor> {match <glob>|match <glob>|count <integer>|type hash}',
  sadd: '<set> <member> {<member>} {<member>}',
  srem: '<set> <member> {<member>}',
  sismember: '<set> <member>',
  smismember: '<set> <member> {<member>}',
  smembers: '<set>',
  scard: '<set>',
  spop: '<set> [<integer>]',
  sscan: '<set> <cursor> [match <glob>] count <page>',
  zadd: '<zset> [nx|xx|gt|lt] [ch|incr|gt|nx] <score> <member> {<score> <member>}',
  zrem: '<zset> <member> {<member>}',
  zscore: '<zset> <member>',
  zcard: '<zset>',
  zcount: '<zset> <bound> <bound>',
  zincrby: '<zset> <score> <member>',
  zrank: '<zset> <member>',
  zrange: '<zset> <range> {rev|withscores|limit <integer> <integer>}',
  zrangebyscore: '<zset> <bound> <bound> {withscores|limit <integer> <integer>|limit 1 2|rev}',
  zremrangebyscore: '<zset> <bound> <bound>',
  zremrangebyrank: '<zset> <integer> <integer>',
  zpopmin: '<zset> [<integer>]',
  zpopmax: '<zset> [<integer>]',
  zmpop: '<some zset> <extreme> [count <integer>]',
  bzpopmin: '<zset> [<zset>] <timeout>',
  bzpopmax: '<zset> [<zset>] <timeout>',
  bzmpop: '<timeout> <some zset> <extreme> [count <integer>]',
  zmscore: '<zset> <member> {<member>}',
  zrevrank: '<zset> <member>',
  zrevrange: '<zset> <integer> <integer> {withscores|withscores|rev|limit <integer> <integer>}',
  zrevrangebyscore: '<zset> <bound> <bound> {withscores|limit <integer> <integer>|limit 1 2|byscore}',
  zlexcount: '<equal> <lex> <lex>',
  zrangebylex: '<equal> <lex> <lex> {limit <integer> <integer>|limit 1 2|withscores}',
  zrevrangebylex: '<equal> <lex> <lex> {limit <integer> <integer>|limit 1 2|withscores}',
  zremrangebylex: '<equal> <lex> <lex>',
  zscan: '<zset> <cursor> {match <glob>|count <integer>}',
  lpush: '<list> <member> {<member>}',
  rpush: '<list> <member> {<value>}',
  lpop: '<list> [<integer>]',
  rpop: '<list> [<integer>]',
  llen: '<list>',
  lrange: '<list> <integer> <integer>',
  lindex: '<list> <integer>',
  ltrim: '<list> <integer> <integer>',
  lrem: '<list> <integer> <member>',
  lpushx: '<list> <member> {<member>}',
  rpushx: '<list> <member> {<member>}',
  lset: '<list> <integer> <member>',
  linsert: '<list> <side> <member> <member>',
  lpos: '<list> <member> {rank <integer>|count <integer>|maxlen <integer>}',
  rpoplpush: '<list> <list>',
  lmove: '<list> <list> <end> <end>',
  lmpop: '<some list> <end> [count <integer>]',
  blpop: '<list> [<list>] <timeout>',
  brpop: '<list> [<list>] <timeout>',
  brpoplpush: '<list> <list> <timeout>',
  blmove: '<list> <list> <end> <end> <timeout>',
  blmpop: '<timeout> <some list> <end> [count <integer>]',
  xadd: '<stream> [nomkstream] [<trimming>] <newId> <member> <value> {<member> <value>}',
  xtrim: '<stream> <trimming> [limit <integer>|minid <id>]',
  xdel: '<stream> <id> {<id>}',
  xlen: '<stream>',
  xrange: '<stream> <from> <to> [count <integer>]',
  xrevrange: '<stream> <to> <from> [count <integer>]',
  xread: '[count <integer>] [block <ms>] streams <streams>',
  ...ALGEBRA_GRAMMAR,
  publish: '<member> <value>',
  spublish: '<member> <value>',
  ping: '[<value>]',
  echo: '<value>',
  select: '<database>',
  time: '',
};

/** The placeholders for several words, which may contain others. */
const PHRASES: Readonly<Record<string, Words>> = {
  ...ALGEBRA_PHRASES,
  field: ['get <width> <offset>', 'set <width> <offset> <amount>', 'incrby <width> <offset> <amount>'],
  range: ['<integer> <integer>', '<bound> <bound> byscore'],
  'some list': ['1 <list>', '1 <list>', '2 <list> <list>', '<integer> <list>'],
  'some zset': ['1 <zset>', '1 <zset>', '2 <zset> <zset>', '<integer> <zset>'],
  streams: ['<stream> <id>', '<stream> <stream> <id> <id>'],
  trimming: ['maxlen <integer>', 'maxlen = <integer>', 'minid <id>', 'minid = <id>'],
};

const FILLING = [
  'xadd <stream> <newId> <member> <value>',
  'zadd <equal> 0 <member> 0 <member> 0 <member>',
  'select <database>',
  'set <string> <value> [ex <ex>]',
  'hset <hash> <member> <value> <member> <integer>',
  'sadd <set> <member> <member> <member>',
  'zadd <zset> <score> <member> 1 <member> {<score> <member>}',
  'rpush <list> <member> <member> <member>',
];

/** A range by member is defined only among equal scores, so it has a key of its own. */
const BY_MEMBER = [
  'zadd <equal> 0 <member> 0 <member> 0 <member>',
  'zrange <equal> <lex> <lex> bylex {rev|limit <integer> <integer>|limit 1 2} [withscores|rev]',
];

/** A MULTI refuses these, which Redis queues. */
const OUTSIDE_MULTI = [
  'scan 0 {match <glob>|count <integer>|count 2|type <type>}',
  'scan 0 {match <glob>|count <integer>|count 2|type <type>}',
  'flushdb [sync|async|x]',
  'flushall [sync|async|x] [sync|x]',
  'hello [2|3|3|1|4|x] [auth default <value>|setname <member>|auth default] [setname <member>]',
  'auth default <value>',
  'client setname <member>',
  'client getname',
  'reset',
  'exec',
  'discard',
  'unwatch',
];

/** Each runs the command in its arguments. */
export const CALLING_SCRIPTS = [
  'return redis.call(unpack(ARGV))',
  'return redis.pcall(unpack(ARGV))',
  'redis.setresp(3) return redis.call(unpack(ARGV))',
];

/** Redis 7.0 refuses these in a script. */
export function mayBlock([name = '', ...args]: Words): boolean {
  return /^b[lrz]/i.test(name) || (/^xread$/i.test(name) && args.some((word) => /^block$/i.test(word)));
}

export class RandomCommands {
  protected readonly random: RandomStream;
  readonly #nowS = Math.floor(Date.now() / 1000);
  #ttls = 0;
  #lastMs = 1;

  constructor(seed: number) {
    this.random = new RandomStream(seed, 'redis commands');
  }

  /** Leaves no MULTI open and no key watched. */
  next(): Round[] {
    const { random } = this;
    const connection = random.pick([0, 0, 1] as const);
    const kind = random.int(0, 19);
    if (kind < 12) return this.#sent(connection, this.#several(8));
    if (kind < 14) return this.#sent(connection, this.#multi());
    if (kind < 17) return this.#watch(connection);
    if (kind < 18)
      return this.#sent(
        connection,
        BY_MEMBER.map((form) => this.expand(form)),
      );
    // Redis counts an expired key until a command meets it.
    const other = this.#mangled(this.expand(random.pick(OUTSIDE_MULTI)));
    return [[other], [['exists', ...KEYS], ['dbsize']]].map((commands) => ({ connection, commands }));
  }

  #sent(connection: 0 | 1, commands: Words[]): Round[] {
    if (this.random.chance(0.6)) return [{ connection, commands }];
    return commands.map((command) => ({ connection, commands: [command] }));
  }

  #several(most: number): Words[] {
    return Array.from({ length: this.random.int(1, most) }, () => this.#data()).flat();
  }

  #multi(): Words[] {
    const { random } = this;
    const odd = random.chance(0.2)
      ? [split(random.pick(['multi', 'watch s', 'watch', 'unwatch', 'nosuch a', 'discard x']))]
      : [];
    const end = random.chance(0.8) ? 'exec' : random.pick(['discard', 'reset', 'exec x']);
    return [['multi'], ...odd, ...(random.chance(0.9) ? this.#several(4) : []), split(end)];
  }

  /**
   * WATCH misses an absent key that is created and deleted again, so either the keys exist or one command without a
   * deadline follows.
   */
  #watch(connection: 0 | 1): Round[] {
    const { random } = this;
    const between = random.chance(0.5) ? this.#data() : this.#several(3);
    const keys = [random.pick(KEYS), between[0]?.find((word) => KEYS.includes(word)) ?? 's'];
    const mayBeAbsent = between.length === 1 && !between.flat().some((word) => /^[ep]xat$/i.test(word));
    const before = mayBeAbsent ? [] : keys.map((key) => ['setnx', key, '1']);
    return [
      ...this.#sent(connection, [...before, ['watch', ...keys]]),
      ...this.#sent(random.pick([0, 1] as const), between),
      ...this.#sent(connection, [...(random.chance(0.1) ? [['unwatch']] : []), ...this.#multi()]),
    ];
  }

  #data(): Words[] {
    const { random } = this;
    const form = random.chance(0.2) ? random.pick(FILLING) : random.pick(Object.entries(GRAMMAR)).join(' ');
    const words = this.#mangled(this.expand(form));
    const keys = random.chance(0.7) ? words.filter((word) => KEYS.includes(word)) : [];
    // Redis refuses PFCOUNT in a read-only script.
    const evals = form.startsWith('pfcount') ? ['eval'] : ['eval', 'eval', 'eval_ro'];
    const command =
      random.chance(0.15) && !mayBlock(words)
        ? [random.pick(evals), random.pick(CALLING_SCRIPTS), `${keys.length}`, ...keys, ...words]
        : words;
    // After SPOP the two sets have different members.
    const key = form.startsWith('spop') ? words[1] : undefined;
    return key === undefined ? [command] : [command, ['scard', key], ['del', key]];
  }

  /** Sometimes a word too few or too many. A timeout of 0 would never end. */
  #mangled(words: Words): Words {
    const { random } = this;
    // Redis checks a subcommand when a MULTI queues it, and the gateway when it runs.
    if (random.chance(0.93) || /^memory$/i.test(words[0] ?? '')) return words;
    return random.chance(0.5)
      ? [...words, mayBlock(words) ? 'x' : random.pick(['x', '0'])]
      : words.slice(0, random.int(1, words.length));
  }

  /** Takes a form like those of `GRAMMAR`, with the name of its command. */
  expand(form: string): Words {
    const { random } = this;
    const some = (choices: string, count: number): string =>
      Array.from({ length: count }, () => random.pick(choices.split('|'))).join(' ');
    return form
      .replaceAll(/\[(.*?)\]/g, (_, choices: string) => some(choices, random.int(0, 1)))
      .replaceAll(/\{(.*?)\}/g, (_, choices: string) => some(choices, random.pick([0, 0, 1, 1, 1, 2, 3])))
      .replaceAll(/<(.*?)>/g, (all, name: string) => random.pick(PHRASES[name] ?? [all]))
      .split(' ')
      .filter((word) => word !== '')
      .map((word) => {
        if (word.startsWith('<')) return this.draw(word.slice(1, -1));
        return word === 'default' || random.chance(0.7) ? word : word.toUpperCase();
      });
  }

  protected draw(name: string): string {
    const { random } = this;
    const mostly = (usual: string, ...rare: Words[]): string =>
      random.chance(0.75) ? usual : random.pick(random.pick(rare));
    const draws: Record<string, () => string> = {
      key: () => random.pick(KEYS),
      type: () => random.pick([...Object.keys(KEYS_OF), 'HASH', '']),
      integer: () => mostly(`${random.int(-3, 4)}`, LARGE, LARGE, NO_INTEGERS),
      value: () => mostly(random.pick(split('a b 0 1 -7 41')), BINARY, MARKED, LARGE, NO_INTEGERS),
      member: () => mostly(random.pick(split('a b c ab 1 2 10')), BINARY, BINARY, MARKED),
      score: () => mostly(`${random.int(-4, 8) / 2}`, FLOATS, FLOATS, LARGE, NO_INTEGERS, [this.#anyDouble()]),
      bound: () =>
        random.pick(['', '', '(']) + (random.chance(0.3) ? random.pick(['-inf', '+inf']) : this.draw('score')),
      lex: () =>
        random.chance(0.3)
          ? random.pick(['-', '+', '-', '+', '', 'a', '+a'])
          : random.pick(['[', '(']) + this.draw('member'),
      bit: () => mostly(random.pick(['0', '1']), ['0', '1', '2', '-1', '01', '']),
      offset: () => mostly(`${random.int(0, 70)}`, ['#0', '#1', '#3'], ['0', '8', '-1', '#-1', '#', 'x', '4294967296']),
      index: () => (random.chance(0.5) ? `${random.int(-40, 40)}` : this.draw('integer')),
      unit: () => random.pick(split('bit bit BIT byte Byte x')),
      operator: () => random.pick(split('and AND or xor not Not x')),
      overflow: () => random.pick(split('wrap sat sat SAT fail Fail x')),
      width: () =>
        mostly(random.pick(split('u1 i1 u4 i5 u8 i8 u16 i33 u63 i63')), ['i64'], split('i64 u64 i65 u0 I8 u08')),
      // Near -2^63, Redis's own check for an overflow overflows.
      amount: () =>
        mostly(`${random.int(-140, 260)}`, [INT64_MAX, '-4611686018427387904', '4294967296', '1', '-1', 'x']),
      // Redis's PFCOUNT writes, which GET and WATCH would show. So HyperLogLogs have keys of their own.
      counter: () => random.pick(['visits', '{t}visits']),
      equal: () => 'lex',
      database: () => random.pick(DATABASES),
      increment: () => mostly(`${random.int(-30, 30) / 10}`, INCREMENTS, INCREMENTS, LARGE, NO_INTEGERS),
      end: () => random.pick(split('left left LEFT right right Right x')),
      extreme: () => random.pick(split('min min MIN max max Max left')),
      side: () => random.pick(split('before BEFORE after After x')),
      timeout: () => mostly('0.001', ['1e-3', '.002', '0.0001', '-1', '-0.002', 'x', '', 'nan', ' 1', '1e19']),
      ms: () => mostly('1', ['-1', '0.5', 'x']),
      id: () => mostly(`${random.int(0, this.#lastMs + 1)}${random.pick(['', '-0', '-1'])}`, ODD_IDS),
      newId: () => {
        const ms = (this.#lastMs += random.int(0, 1));
        return random.chance(0.9) ? `${ms}${random.pick(['', '-1', '-*', '-*', '-*'])}` : this.draw('id');
      },
      from: () => (random.chance(0.4) ? '-' : random.pick(['', '(']) + this.draw('id')),
      to: () => (random.chance(0.4) ? '+' : random.pick(['', '(']) + this.draw('id')),
      // Redis pages through a set of strings, where the gateway returns everything.
      page: () => mostly('1000', ['0', '-1', 'x']),
      cursor: () => mostly('0', ['', '00', '+0', '-0', ' 0', '0 ', 'x', '18446744073709551616']),
      glob: () =>
        Array.from({ length: random.int(0, 4) }, () =>
          random.pick(split('* * * * ? ? a b s e z [ ] ^ - \\ [a-h] [^s] [z-e] {t} \\*')),
        ).join(''),
    };
    if (Object.hasOwn(KEYS_OF, name))
      return random.pick(random.chance(0.9) ? KEYS_OF[name as keyof typeof KEYS_OF] : KEYS);
    return draws[name]?.() ?? this.#time(name);
  }

  #anyDouble(): string {
    return `${this.random.nextUint32() * 2 ** this.random.int(-70, 50)}`;
  }

  #time(unit: string): string {
    const { random } = this;
    const isAbsolute = unit.endsWith('at');
    // As a PXAT, the largest integer is valid, and beyond 10,000 years.
    const edges = [
      '0',
      '-1',
      '-9223372036854775808',
      ...(isAbsolute ? ['1'] : []),
      ...(unit === 'pxat' ? [] : [INT64_MAX]),
    ];
    if (random.chance(0.2)) return random.pick(random.pick([edges, edges, NO_INTEGERS]));
    const seconds = TTL_STEP_S * (((this.#ttls += 1) * 61_813) % 100_003) + (isAbsolute ? this.#nowS : 0);
    return `${unit.startsWith('p') ? 1000 * seconds : seconds}`;
  }
}
