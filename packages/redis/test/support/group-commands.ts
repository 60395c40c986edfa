/** Random commands on consumer groups, and the form in which their replies can be compared. */
import type { Words } from './random-commands.ts';
import { CALLING_SCRIPTS, INT64_MAX, RandomCommands } from './random-commands.ts';

/** Idle times are multiples of this, so the duration of a test cannot change them. */
const STEP_MS = 1_000_000;
/** The second also names a group and a consumer, where a parser could take it for the keyword. */
export const STREAMS = ['x', 'streams'];

/** The forms of each command, in the notation of `GRAMMAR`. */
export const GROUP_GRAMMAR: Readonly<Record<string, readonly string[]>> = {
  xgroup: [
    'create <stream> <group> <start> {mkstream|entriesread <integer>}',
    'setid <stream> <group> <start> {entriesread <integer>}',
    'destroy <stream> <group>',
    'createconsumer <stream> <group> <consumer>',
    'delconsumer <stream> <group> <consumer>',
  ],
  xreadgroup: [
    'group <group> <consumer> {count <count>|noack|block <ms>} streams <stream> <next>',
    '[noack] group <group> <consumer> [count <count>] streams <stream> <stream> <next> <next>',
    'count 1 [noack|x|group <group> <consumer>] count <count> streams <stream> <next>',
  ],
  xack: ['<stream> <group> <id> {<id> <id>}'],
  xpending: ['<stream> <group>', '<stream> <group> [idle <least>] <from> <to> <count> [<consumer>]'],
  xclaim: [
    '<stream> <group> <consumer> <least> <id> {<id> <id>} {idle <idle>|time <moment>|retrycount <retries>|force|justid|lastid <id>}',
  ],
  xautoclaim: ['<stream> <group> <consumer> <least> <from> {count <scanned>|justid}'],
  xinfo: ['stream <stream> [full|full count <count>]', 'groups <stream>', 'consumers <stream> <group>'],
  move: ['absent <integer>', 'text 0'],
  xsetid: ['<stream> <id> {entriesadded <added>|maxdeletedid <id>}'],
};

const FORMS = [
  ...Object.entries(GROUP_GRAMMAR).flatMap(([name, forms]) => forms.map((form) => `${name} ${form}`)),
  'xread [noack|group <group> <consumer>] streams <stream> <next>',
  'xdel <stream> <id> {<id>}',
  'xtrim <stream> minid <id>',
];
const FILLING = [
  'xadd <stream> <newId> field <payload>',
  'xadd <stream> <newId> field <payload>',
  'xgroup create <stream> <group> 0 mkstream',
  'xreadgroup group <group> <consumer> count <count> streams <stream> >',
  'xclaim <stream> <group> <consumer> 0 <id> <id> <id> idle <idle>',
];
const REPLACING = [
  'copy <stream> <stream> replace',
  'rename <stream> <stream>',
  'xtrim <stream> maxlen 0',
  'del <stream>',
];

export class GroupCommands extends RandomCommands {
  readonly #isPaged: boolean;
  readonly #startMs = Date.now();
  #lastMs = 0;

  constructor(seed: number, isPaged: boolean) {
    super(seed);
    this.#isPaged = isPaged;
  }

  /** For a paged run, it fills each of the four trees beyond a page. */
  opening(): Words[] {
    const commands: Words[] = [['flushall'], ['set', 'text', '1']];
    for (const key of STREAMS) {
      commands.push(['xgroup', 'create', key, 'g', '0', 'mkstream']);
      for (let at = 1; at <= (this.#isPaged ? 240 : 0); at += 1) {
        this.#lastMs = at;
        const consumer = at % 3 === 0 ? `worker ${at}` : this.draw('consumer');
        commands.push(['xadd', key, `${at}`, 'field', this.draw('payload')]);
        commands.push(['xreadgroup', 'group', 'g', consumer, 'streams', key, '>']);
      }
    }
    return commands;
  }

  /** A few commands, sometimes in a MULTI, and then the state that they have left. */
  pipeline(): Words[] {
    const { random } = this;
    const commands = Array.from({ length: random.int(1, 6) }, () => this.expand(this.#form()));
    const state = STREAMS.map((key) => [
      'xinfo',
      ...(random.chance(0.2) ? ['stream', key, 'full', 'count', '0'] : ['groups', key]),
    ]);
    if (random.chance(0.05)) return [['move', 'x', '2'], ...state];
    if (random.chance(0.3)) state.unshift(['select', '2'], ['move', 'x', '0'], ['del', 'x'], ['select', '0']);
    if (random.chance(0.2)) return [['multi'], ...commands, ['exec'], ...state];
    return [...commands.map((words) => this.#varied(words)), ...state];
  }

  #form(): string {
    const { random } = this;
    return random.pick(random.chance(this.#isPaged ? 0.01 : 0.03) ? REPLACING : random.pick([FORMS, FILLING]));
  }

  /** Sometimes in a script, or with a word too few or too many. */
  #varied(words: Words): Words {
    const { random } = this;
    if (random.chance(0.1)) return random.pick([[...words, 'x'], words.slice(0, random.int(1, words.length))]);
    if (random.chance(0.9) || words.some((word) => /^block$/i.test(word))) return words;
    return [random.pick(['eval', 'eval', 'eval_ro']), CALLING_SCRIPTS[random.int(0, 1)], '0', ...words];
  }

  protected override draw(name: string): string {
    const { random } = this;
    const mostly = (usual: string | number, ...rare: string[]): string =>
      random.chance(0.92) ? `${usual}` : random.pick(rare);
    const oldestMs = this.#isPaged ? 0 : Math.max(0, this.#lastMs - 12);
    const draws: Record<string, () => string> = {
      stream: () => mostly(random.pick(STREAMS), 'text', 'absent'),
      group: () => mostly(random.pick(['g', 'g', 'g', 'streams']), '', 'g\xff'),
      consumer: () => mostly(random.pick(['a', 'ab', 'b']), '', 'streams', '\xff\r\n'),
      payload: () => 'v'.repeat(this.#isPaged ? random.pick([1, 100, 700]) : 1),
      newId: () => `${(this.#lastMs += 1)}`,
      id: () => mostly(random.int(oldestMs, this.#lastMs + 1), `${this.#lastMs}-1`, super.draw('id')),
      start: () => mostly(random.pick(['0', '$', this.draw('id')]), '-', '+', '(1', '>'),
      next: () => mostly(random.pick(['>', '>', '0', this.draw('id')]), '$', '-', '+'),
      count: () => mostly(random.pick([1, 2, 3, 50]), '0', '-1', 'x', INT64_MAX),
      scanned: () => mostly(random.pick([1, 2, 50]), '0', '-1', 'x', INT64_MAX),
      retries: () => mostly(random.int(0, 9), '-1', 'x', '4294967296'),
      added: () => mostly(random.int(0, 2 * this.#lastMs), '-1', 'x'),
      least: () => mostly(random.pick([0, 0.5, 1.5]) * STEP_MS, '-1', 'x', INT64_MAX),
      idle: () => mostly(random.int(-1, 3) * STEP_MS, 'x', INT64_MAX),
      moment: () => mostly(this.#startMs - random.int(-1, 3) * STEP_MS, '-1', 'x'),
    };
    return draws[name]?.() ?? super.draw(name);
  }
}

/** Rounds the times in a reply, and removes the figures about Redis's radix tree. */
export function withRoundedTimes(reply: string): string {
  const steps = (ms: number): string => `${Math.round(ms / STEP_MS)} steps`;
  return reply
    .replaceAll(/(?<=radix-tree-\w+\r\n:)\d+/g, '?')
    .replaceAll(/(?<=\n:)\d{13}(?=\r)/g, (moment) => `${steps(Date.now() - Number(moment))} ago`)
    .replaceAll(
      /(\nidle\r\n:|\*4\r\n\$\d+\r\n\d+-\d+\r\n\$\d+\r\n[^:*$]*:)(\d+)(?=\r)/g,
      (_, before, ms) => before + steps(Number(ms)),
    );
}
