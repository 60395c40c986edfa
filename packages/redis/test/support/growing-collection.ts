/** Seeded commands on one collection, which twice grows into pages and shrinks to one value again. */
import type { Round, Words } from './random-commands.ts';
import { CALLING_SCRIPTS, GRAMMAR, mayBlock, RandomCommands } from './random-commands.ts';

/** `lex` is a sorted set whose scores are equal. In `index`, they rise with the names, and some are equal. */
export const TYPES = ['hash', 'index', 'zset', 'lex', 'set', 'list', 'stream'] as const;
type Type = (typeof TYPES)[number];

export const SHAPES = [
  {
    name: 'few elements',
    members: 150,
    levels: 2,
    textOf: (at: number) => `${at}`.padEnd(at % 9 === 0 ? 70 : 25, '.'),
  },
  { name: 'many elements', members: 4000, levels: 3, textOf: (at: number) => `${at}`.padEnd(70, '\xff') },
  { name: 'a long common prefix', members: 300, levels: 3, textOf: (at: number) => `${at}`.padStart(600, '\0') },
  {
    name: 'large elements',
    members: 40,
    levels: 2,
    textOf: (at: number) => `${at}`.padEnd(7 ** (at % 7), '.'),
  },
];
type Shape = (typeof SHAPES)[number];

/** The replies of these are open, or they run at set points, or would replace the collection. */
const LEFT_OUT = /scan|spop|store|trim|remrange|xadd/;
const KEY_PLACEHOLDERS = ['hash', 'set', 'zset', 'equal', 'list', 'stream'];
const BY_MEMBER = 'zrange <equal> <lex> <lex> bylex [rev] [limit <integer> <integer>]';
const REMOVALS: Readonly<Record<Type, readonly string[]>> = {
  hash: [],
  set: [],
  zset: ['zremrangebyscore <zset> <bound> <bound>', 'zremrangebyrank <zset> <integer> <integer>'],
  lex: ['zremrangebylex <equal> <lex> <lex>'],
  index: ['zremrangebylex <equal> <lex> <lex>'],
  list: ['ltrim <list> <integer> <integer>'],
  stream: ['xtrim <stream> <trimming>'],
};
const READS: Readonly<Record<Type, readonly string[]>> = {
  hash: ['hgetall <hash>', 'hscan <hash> 0 [match *1*]'],
  set: ['smembers <set>', 'sscan <set> 0 [match *1*]'],
  zset: ['zrange <zset> 0 -1 withscores', 'zscan <zset> 0 [match *1*]'],
  lex: ['zrange <equal> 0 -1'],
  index: [
    'zrange <equal> 0 -1 withscores',
    'zrangestore part <equal> <lex> <lex> bylex [rev]',
    'zrange part 0 -1 withscores',
  ],
  list: ['lrange <list> 0 -1'],
  stream: ['xrange <stream> - +'],
};

/** A score that never falls as the text rises. */
function risingScore(text: string): string {
  const [, zeros = '', rest = ''] = /^(\0*)(.*)$/s.exec(text) ?? [];
  return `${Buffer.from(rest.padEnd(2, '\0'), 'latin1').readUInt16BE() - 65_536 * zeros.length}`;
}

export class GrowingCollection extends RandomCommands {
  static readonly KEY = 'grows';
  readonly #type: Type;
  readonly #shape: Shape;
  readonly #forms: string[];
  /** The stream entries so far. Their ids count up from 1. */
  #entries = 0;

  constructor(seed: number, type: Type, shape: Shape) {
    super(seed);
    [this.#type, this.#shape] = [type, shape];
    const isLexical = type === 'lex' || type === 'index';
    this.#forms = Object.entries(GRAMMAR)
      .filter(([name, form]) => !LEFT_OUT.test(name) && form.includes(isLexical ? 'equal>' : `${type}>`))
      .filter(([, form]) => type !== 'set' || !form.includes('zset>'))
      .map((entry) => entry.join(' '))
      .concat(isLexical ? [BY_MEMBER] : []);
  }

  rounds(): Round[] {
    const { KEY } = GrowingCollection;
    const all = Array.from({ length: this.#shape.members }, (_, at) => at);
    const inParts = (members: number[], commandsOf: (part: number[]) => Words[]): Words[][] =>
      [0, 1, 2, 3].flatMap((part) => [commandsOf(members.filter((_, at) => at % 4 === part)), ...this.#mixed()]);
    const reads = (): Words[][] => READS[this.#type].map((form) => [this.expand(form)]);
    const cycle = (): Words[][] => [
      ...this.random.shuffle([0, 1, 2, 3]).map((part) => this.#add(all.filter((at) => at % 4 === part))),
      ...inParts(this.random.shuffle(all).slice(0, all.length / 4), (part) => this.#add(part)),
      [this.expand('expire <equal> <ex>'), ['rename', KEY, 'moved']],
      [
        ['pttl', 'moved'],
        ['exists', KEY],
        ['get', 'moved'],
        ['type', 'moved'],
      ],
      [[this.random.pick(['rename', 'renamenx', 'copy']), 'moved', KEY], ...this.#add(all.slice(0, 4)), ['pttl', KEY]],
      ...reads(),
      ...inParts(this.random.shuffle(all), (part) => [...this.#remove(part), ...this.#some(REMOVALS[this.#type])]),
      ...reads(),
      [...this.#add([0]), ...this.#shrink(all.slice(1)), ['pttl', KEY]],
      ...reads(),
    ];
    return [...cycle(), ...cycle()].map((commands) => ({ connection: this.random.pick([0, 1] as const), commands }));
  }

  protected override draw(name: string): string {
    const { random } = this;
    const { members, textOf } = this.#shape;
    const draws: Record<string, () => string> = {
      member: () => textOf(random.int(0, members)),
      value: () => random.pick(['1', textOf(random.int(0, members))]),
      integer: () => `${random.chance(0.8) ? random.int(-3, 9) : random.int(-members, members)}`,
      score: () => `${random.chance(0.05) ? random.pick(['inf', '-inf']) : random.int(-members, members) / 4}`,
      id: () => `${Math.max(1, this.#entries - random.int(0, members))}`,
      ex: () => `${1000 * random.int(1, 99)}`,
    };
    return draws[name]?.() ?? (KEY_PLACEHOLDERS.includes(name) ? GrowingCollection.KEY : super.draw(name));
  }

  #some(forms: readonly string[]): Words[] {
    return forms.length === 0 ? [] : [this.expand(this.random.pick(forms))];
  }

  /** Commands alone, in a pipeline, in a MULTI and in scripts. */
  #mixed(): Words[][] {
    const some = (): Words[] => [1, 2, 3].flatMap(() => this.#some(this.#forms));
    const script = this.random.pick(CALLING_SCRIPTS);
    return [
      ...some().map((words) => [words]),
      some(),
      [['multi'], ...some(), ['exec']],
      some().map((words) => (mayBlock(words) ? words : ['eval', script, '0', ...words])),
    ];
  }

  #add(members: readonly number[]): Words[] {
    const { KEY } = GrowingCollection;
    const texts = members.map(this.#shape.textOf);
    const commandsOf = {
      hash: () => [['hset', KEY, ...texts.flatMap((text) => [text, `${this.random.int(0, 99)}`])]],
      set: () => [['sadd', KEY, ...texts]],
      zset: () => [['zadd', KEY, ...texts.flatMap((text) => [this.draw('score'), text])]],
      lex: () => [['zadd', KEY, ...texts.flatMap((text) => ['0', text])]],
      index: () => [['zadd', KEY, ...texts.flatMap((text) => [risingScore(text), text])]],
      list: () => [[this.random.pick(['lpush', 'rpush']), KEY, ...texts]],
      stream: () => texts.map((text) => ['xadd', KEY, `${(this.#entries += 1)}`, 'field', text]),
    };
    return commandsOf[this.#type]();
  }

  #remove(members: readonly number[]): Words[] {
    const { KEY } = GrowingCollection;
    const texts = members.map(this.#shape.textOf);
    if (this.#type === 'list')
      return texts.slice(0, 20).map((text) => ['lrem', KEY, `${this.random.int(-1, 1)}`, text]);
    if (this.#type === 'stream') return [['xdel', KEY, ...members.map((at) => `${this.#entries - at}`)]];
    return [[{ hash: 'hdel', set: 'srem', zset: 'zrem', lex: 'zrem', index: 'zrem' }[this.#type], KEY, ...texts]];
  }

  /** Leaves one short element. */
  #shrink(others: readonly number[]): Words[] {
    const { KEY } = GrowingCollection;
    if (this.#type === 'stream') return [['xtrim', KEY, 'maxlen', '1']];
    if (this.#type === 'list')
      return [
        ['lset', KEY, '0', 'short'],
        ['ltrim', KEY, '0', '0'],
      ];
    return this.#remove([...others, this.#shape.members]);
  }
}
