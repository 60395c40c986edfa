/**
 * Guesses the keys that scripts will compute, so that one round trip reads many. A wrong guess costs only its read.
 *
 * 1. A key that a script has built in the same way from its arguments in its last two runs is built so for each of its calls in a batch.
 * 2. After keys that differ only in a rising number, the next numbers follow: one for each step that is left, or more and more of them
 *    within one step.
 * 3. After a key that contains an item of the script's latest long reply, the keys with the next items follow.
 *
 * State: the templates of each script, and the last number of each series.
 */
import { LRUCache } from 'lru-cache';
import type { Arguments } from '../../commands/command.ts';
import type { Script } from '../../commands/scripts.ts';
import type { Draft } from '../../data/draft.ts';
import { isReadAhead, parseQuery } from '../../data/names.ts';
import type { Step } from '../request.ts';
import { isRequest, scriptIn } from '../request.ts';

/** Literal text, and the indexes of arguments. */
type Template = readonly (string | number)[];

interface Habit {
  /** The templates of the last run, as JSON. */
  readonly seen: ReadonlySet<string>;
  readonly confirmed: readonly Template[];
}

interface Series {
  readonly window: number;
  /** The step in which the series was last seen. */
  readonly step: Step | undefined;
}

export interface Guesser {
  /** `needs` are missing in the step at `index`. */
  guess(needs: readonly string[], index: number): string[];
  /** Calls `run`, and learns from the keys that the script uses. */
  observe<Result>(draft: Draft, script: Script, args: Arguments, run: () => Result): Result;
}

const REMEMBERED_MAX = 64;
const TEMPLATES_MAX = 32;
/** Only so many leading arguments are looked for in a key. */
const ARGUMENTS_MAX = 64;
const GUESSED_NEEDS_MAX = 8;
const WINDOW_MIN = 16;
const WINDOW_MAX = 256;
/** Other clients may have taken the numbers in between. */
const GAP_MAX = 1024;

export class ReadAhead {
  readonly #habits = new LRUCache<string, Habit>({ max: REMEMBERED_MAX });
  readonly #numbers = new LRUCache<string, number>({ max: REMEMBERED_MAX });

  begin(steps: readonly Step[]): Guesser {
    const observed = new Map<string, number>();
    const indexes = new WeakMap<readonly unknown[], ItemIndex>();
    const series = new Map<string, Series>();
    let hasGuessed = false;
    let running: Draft | undefined;
    return {
      guess: (needs, index) => {
        const habitual = hasGuessed ? [] : this.#habitual(steps.slice(Math.max(0, index)));
        hasGuessed = true;
        const keys = needs.slice(0, GUESSED_NEEDS_MAX).filter((need) => isReadAhead(need) && !parseQuery(need));
        const listed = running?.listed ?? [];
        const items = indexes.get(listed) ?? new ItemIndex(listed);
        indexes.set(listed, items);
        const following = keys.flatMap((key) => items.withNext(key) ?? this.#following(key, steps, index, series));
        return [...habitual, ...following].filter(isReadAhead);
      },
      observe: (draft, { sha }, args, run) => {
        const runs = observed.get(sha) ?? 0;
        [running, draft.listed] = [draft, []];
        if (runs === 2) return run();
        observed.set(sha, runs + 1);
        const trace = (draft.trace = new Set());
        const result = run();
        draft.trace = undefined;
        this.#learn(sha, args.slice(2, 2 + ARGUMENTS_MAX), trace);
        return result;
      },
    };
  }

  #learn(sha: string, words: readonly string[], trace: ReadonlySet<string>): void {
    const computed = [...trace].filter((key) => !words.includes(key)).slice(0, TEMPLATES_MAX);
    const templates = new Map(computed.map((key) => templateOf(key, words, 2)).map((t) => [JSON.stringify(t), t]));
    const before = this.#habits.get(sha)?.seen;
    const confirmed = [...templates].flatMap(([text, template]) => (before?.has(text) === true ? [template] : []));
    this.#habits.set(sha, { seen: new Set(templates.keys()), confirmed });
  }

  /** Rule 1. */
  #habitual(steps: readonly Step[]): string[] {
    const keys = new Set<string>();
    for (const request of steps.filter(isRequest))
      for (const words of request.commands)
        for (const template of this.#habits.get(scriptIn(request, words)?.sha ?? '')?.confirmed ?? [])
          keys.add(template.map((part) => (typeof part === 'string' ? part : words[3 + part])).join(''));
    return [...keys];
  }

  /** Rule 2. */
  #following(need: string, steps: readonly Step[], index: number, all: Map<string, Series>): string[] {
    const [, head = '', digits, tail = ''] = /^(.*\D|)(\d{1,15})(\D*)$/s.exec(need) ?? [];
    if (digits === undefined) return [];
    const [name, number, step] = [`${head}#${tail}`, Number(digits), steps[index]];
    const gap = number - (this.#numbers.get(name) ?? Infinity);
    const last = all.get(name);
    const within = last?.step === step ? Math.max(WINDOW_MIN, 4 * (last?.window ?? 0)) : 0;
    const window = gap > 0 && gap <= GAP_MAX ? Math.min(WINDOW_MAX, Math.max(within, steps.length - index - 1)) : 0;
    this.#numbers.set(name, number);
    all.set(name, { window, step });
    return Array.from(
      { length: window },
      (_, at) => head + String(number + 1 + at).padStart(digits.length, '0') + tail,
    );
  }
}

/** Rule 3. A guess takes the same time however long the reply is. */
class ItemIndex {
  readonly #items: string[];
  readonly #places: Map<string, number>;
  /** The lengths of the items, the longest first. */
  readonly #lengths: number[];

  constructor(listed: readonly unknown[]) {
    this.#items = listed.filter((item) => typeof item === 'string');
    this.#places = new Map(this.#items.map((item, at) => [item, at] as const).reverse());
    this.#lengths = [...new Set(this.#items.map(({ length }) => length))].filter(Boolean).sort((a, b) => b - a);
  }

  /** Undefined if the key contains no item. */
  withNext(key: string): string[] | undefined {
    for (const length of this.#lengths)
      for (let start = key.length - length; start >= 0; start -= 1) {
        const at = this.#places.get(key.slice(start, start + length));
        if (at === undefined) continue;
        const [head, tail] = [key.slice(0, start), key.slice(start + length)];
        return this.#items.slice(at + 1, at + 1 + WINDOW_MAX).map((item) => head + item + tail);
      }
    return undefined;
  }
}

/** Replaces the longest argument in the key, and likewise in the text after it. */
function templateOf(key: string, words: readonly string[], depth: number): Template {
  let best = -1;
  for (const [at, word] of words.entries())
    if (word.length > (words[best]?.length ?? 0) && key.includes(word)) best = at;
  const word = words[best];
  if (word === undefined || depth === 0) return [key];
  const start = key.indexOf(word);
  return [key.slice(0, start), best, ...templateOf(key.slice(start + word.length), words, depth - 1)];
}
