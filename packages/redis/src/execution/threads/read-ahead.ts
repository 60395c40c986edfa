/**
 * Guesses the keys that scripts will compute, so that one round trip reads many. A wrong guess costs only its read.
 *
 * 1. If a script built a key from its arguments by the same template in its last two runs, that template predicts a key
 *    for each of the script's calls in a batch. If no key of that form has ever existed, the key is not read at all:
 *    the commit checks that it is absent.
 * 2. If keys differ only in a rising number, the keys with the next numbers are read ahead: one for each remaining
 *    step, or a growing window of them within one step.
 * 3. If a key contains an item of the script's latest long reply, the keys with the next items are read ahead.
 *
 * State: the templates of each script, and the last number of each series.
 */
import { LRUCache } from 'lru-cache';
import type { Arguments } from '../../commands/command.ts';
import type { Step } from '../../commands/request.ts';
import { isRequest, scriptIn } from '../../commands/request.ts';
import type { Script } from '../../commands/scripts.ts';
import type { Reads } from '../../data/draft-host.ts';
import type { Draft } from '../../data/draft.ts';
import { isReadAhead, parseQuery } from '../../data/names.ts';

interface Template {
  /** Literal text, and the indexes of arguments. */
  readonly parts: readonly (string | number)[];
  /** Whether two runs in a row have used the template. */
  isConfirmed: boolean;
  hasExisted: boolean;
}

interface Series {
  readonly window: number;
  /** The step in which the series was last seen. */
  readonly step: Step | undefined;
}

export interface Guesser {
  /** Whether rule 1 expects the key to be absent. */
  isAbsent(need: string): boolean;
  /** Learns which of the guessed keys exist. */
  end(): void;
  /** Returns keys to read besides `needs`, which are missing in the step at `index`. */
  guess(needs: readonly string[], index: number): string[];
  /** Calls `run`, and learns from the keys that the script uses. */
  observe<Result>(draft: Draft, script: Script, args: Arguments, run: () => Result): Result;
}

const REMEMBERED_MAX = 64;
const TEMPLATES_MAX = 32;
/** The number of leading arguments that are looked for in a key. */
const ARGUMENTS_MAX = 64;
const GUESSED_NEEDS_MAX = 8;
const WINDOW_MIN = 16;
const WINDOW_MAX = 256;
/** The largest rise between two numbers of one series. Other clients may have taken the numbers in between. */
const RISE_MAX = 1024;

export class ReadAhead {
  /** The templates of each script's last observed run, by their JSON. */
  readonly #habits = new LRUCache<string, ReadonlyMap<string, Template>>({ max: REMEMBERED_MAX });
  readonly #numbers = new LRUCache<string, number>({ max: REMEMBERED_MAX });

  begin(steps: readonly Step[], reads: Reads, mayAssume: boolean): Guesser {
    const habitual = this.#habitual(steps);
    const isAbsent = (need: string): boolean =>
      mayAssume && habitual.get(need)?.hasExisted === false && !parseQuery(need);
    const observed = new Map<string, number>();
    const indexes = new WeakMap<readonly unknown[], ItemIndex>();
    const series = new Map<string, Series>();
    let hasGuessed = false;
    let running: Draft | undefined;
    return {
      isAbsent,
      end: () => {
        for (const [key, template] of habitual) template.hasExisted ||= reads.get(key) !== undefined;
      },
      guess: (needs, index) => {
        const usual = hasGuessed ? [] : [...habitual.keys()].filter((key) => !isAbsent(key));
        hasGuessed = true;
        const keys = needs.slice(0, GUESSED_NEEDS_MAX).filter((need) => isReadAhead(need) && !parseQuery(need));
        const listed = running?.listed ?? [];
        const items = indexes.get(listed) ?? new ItemIndex(listed);
        indexes.set(listed, items);
        const following = keys.flatMap((key) => items.withNext(key) ?? this.#following(key, steps, index, series));
        return [...usual, ...following].filter(isReadAhead);
      },
      observe: (draft, { sha }, args, run) => {
        const runs = observed.get(sha) ?? 0;
        [running, draft.listed] = [draft, []];
        if (runs === 2) return run();
        observed.set(sha, runs + 1);
        const trace = (draft.trace = new Set());
        const result = run();
        draft.trace = undefined;
        this.#learn(sha, args.slice(2, 2 + ARGUMENTS_MAX), trace, reads);
        return result;
      },
    };
  }

  #learn(sha: string, words: readonly string[], trace: ReadonlySet<string>, reads: Reads): void {
    const [before, templates] = [this.#habits.get(sha), new Map<string, Template>()];
    for (const key of [...trace].filter((each) => !words.includes(each)).slice(0, TEMPLATES_MAX)) {
      const parts = partsOf(key, words, 2);
      const text = JSON.stringify(parts);
      const template = before?.get(text) ?? { parts, isConfirmed: false, hasExisted: false };
      template.isConfirmed = before?.has(text) === true;
      template.hasExisted ||= reads.get(key) !== undefined;
      templates.set(text, template);
    }
    this.#habits.set(sha, templates);
  }

  /** Returns the keys of rule 1. */
  #habitual(steps: readonly Step[]): Map<string, Template> {
    const keys = new Map<string, Template>();
    for (const request of steps.filter(isRequest))
      for (const words of request.commands)
        for (const template of this.#habits.get(scriptIn(request, words)?.sha ?? '')?.values() ?? [])
          if (template.isConfirmed)
            keys.set(
              template.parts.map((part) => (typeof part === 'string' ? part : words[3 + part])).join(''),
              template,
            );
    return keys;
  }

  /** Returns the keys of rule 2: those with the next numbers. */
  #following(need: string, steps: readonly Step[], index: number, all: Map<string, Series>): string[] {
    const [, head = '', digits, tail = ''] = /^(.*\D|)(\d{1,15})(\D*)$/s.exec(need) ?? [];
    if (digits === undefined) return [];
    const [name, number, step] = [`${head}#${tail}`, Number(digits), steps[index]];
    const rise = number - (this.#numbers.get(name) ?? Infinity);
    const last = all.get(name);
    const within = last?.step === step ? Math.max(WINDOW_MIN, 4 * (last?.window ?? 0)) : 0;
    const window = rise > 0 && rise <= RISE_MAX ? Math.min(WINDOW_MAX, Math.max(within, steps.length - index - 1)) : 0;
    this.#numbers.set(name, number);
    all.set(name, { window, step });
    return Array.from(
      { length: window },
      (_, at) => head + String(number + 1 + at).padStart(digits.length, '0') + tail,
    );
  }
}

/** An index of a long reply's items, for rule 3. A guess takes the same time however long the reply is. */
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

  /** Returns the keys that have the next items in place of this key's; undefined if the key contains no item. */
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

/**
 * Turns a key into the parts of a template. Replaces the longest argument in the key, and likewise in the text after
 * it.
 */
function partsOf(key: string, words: readonly string[], depth: number): Template['parts'] {
  let best = -1;
  for (const [at, word] of words.entries())
    if (word.length > (words[best]?.length ?? 0) && key.includes(word)) best = at;
  const word = words[best];
  if (word === undefined || depth === 0) return [key];
  const start = key.indexOf(word);
  return [key.slice(0, start), best, ...partsOf(key.slice(start + word.length), words, depth - 1)];
}
