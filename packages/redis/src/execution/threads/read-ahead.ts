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
import { parseNumberedKey, raiseNumber } from './numbered-keys.ts';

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
const WINDOW_GROWTH = 4;
/** The number of a script's runs in one batch from which its templates are learned. */
const OBSERVED_RUNS_MAX = 2;
/** The most arguments in one template. */
const PLACEHOLDERS_MAX = 2;
/** The position of the first key among the arguments of EVAL, after the script and the number of keys. */
const FIRST_KEY = 2;

export class ReadAhead {
  /** The templates of each script's last observed run, by their JSON. */
  readonly #templatesByScript = new LRUCache<string, ReadonlyMap<string, Template>>({ max: REMEMBERED_MAX });
  readonly #lastNumbers = new LRUCache<string, number>({ max: REMEMBERED_MAX });

  begin(steps: readonly Step[], reads: Reads, mayAssume: boolean): Guesser {
    const predicted = this.#predictKeys(steps);
    const isAbsent = (need: string): boolean =>
      mayAssume && predicted.get(need)?.hasExisted === false && !parseQuery(need);
    const observedRuns = new Map<string, number>();
    const itemIndexes = new WeakMap<readonly unknown[], ItemIndex>();
    const series = new Map<string, Series>();
    let hasGuessed = false;
    let runningDraft: Draft | undefined;
    return {
      isAbsent,
      end: () => {
        for (const [key, template] of predicted) template.hasExisted ||= reads.get(key) !== undefined;
      },
      guess: (needs, index) => {
        const fromTemplates = hasGuessed ? [] : [...predicted.keys()].filter((key) => !isAbsent(key));
        hasGuessed = true;
        const keys = needs.slice(0, GUESSED_NEEDS_MAX).filter((need) => isReadAhead(need) && !parseQuery(need));
        const listed = runningDraft?.listed ?? [];
        const items = itemIndexes.get(listed) ?? new ItemIndex(listed);
        itemIndexes.set(listed, items);
        const following = keys.flatMap((key) => items.keysAfter(key) ?? this.#nextInSeries(key, steps, index, series));
        return [...fromTemplates, ...following].filter(isReadAhead);
      },
      observe: (draft, { sha }, args, run) => {
        runningDraft = draft;
        draft.listed = [];
        const runs = observedRuns.get(sha) ?? 0;
        if (runs === OBSERVED_RUNS_MAX) return run();
        observedRuns.set(sha, runs + 1);
        const trace = new Set<string>();
        draft.trace = trace;
        const result = run();
        draft.trace = undefined;
        this.#learn(sha, args.slice(FIRST_KEY, FIRST_KEY + ARGUMENTS_MAX), trace, reads);
        return result;
      },
    };
  }

  #learn(sha: string, words: readonly string[], trace: ReadonlySet<string>, reads: Reads): void {
    const previous = this.#templatesByScript.get(sha);
    const templates = new Map<string, Template>();
    const computedKeys = [...trace].filter((key) => !words.includes(key));
    for (const key of computedKeys.slice(0, TEMPLATES_MAX)) {
      const parts = partsOf(key, words, PLACEHOLDERS_MAX);
      const text = JSON.stringify(parts);
      const known = previous?.get(text);
      const template = known ?? { parts, isConfirmed: false, hasExisted: false };
      template.isConfirmed = known !== undefined;
      template.hasExisted ||= reads.get(key) !== undefined;
      templates.set(text, template);
    }
    this.#templatesByScript.set(sha, templates);
  }

  /** Returns the keys of rule 1. */
  #predictKeys(steps: readonly Step[]): Map<string, Template> {
    const keys = new Map<string, Template>();
    for (const request of steps.filter(isRequest)) {
      for (const words of request.commands) {
        const script = scriptIn(request, words);
        const templates = script && this.#templatesByScript.get(script.sha);
        if (templates === undefined) continue;
        for (const template of templates.values()) {
          if (template.isConfirmed) keys.set(fillTemplate(template, words), template);
        }
      }
    }
    return keys;
  }

  /** Returns the keys of rule 2: those with the next numbers. */
  #nextInSeries(need: string, steps: readonly Step[], index: number, series: Map<string, Series>): string[] {
    const numbered = parseNumberedKey(need);
    if (numbered === undefined) return [];
    const name = `${numbered.head}#${numbered.tail}`;
    const number = Number(numbered.digits);
    const lastNumber = this.#lastNumbers.get(name) ?? Infinity;
    const isRising = number > lastNumber && number - lastNumber <= RISE_MAX;
    const window = isRising ? nextWindow(series.get(name), steps, index) : 0;
    this.#lastNumbers.set(name, number);
    series.set(name, { window, step: steps[index] });
    return Array.from({ length: window }, (_, at) => raiseNumber(numbered, 1 + at));
  }
}

/** Returns how many keys of a rising series the step at `index` reads ahead. */
function nextWindow(series: Series | undefined, steps: readonly Step[], index: number): number {
  const remainingSteps = steps.length - index - 1;
  const isSameStep = series !== undefined && series.step === steps[index];
  const grownWindow = isSameStep ? Math.max(WINDOW_MIN, WINDOW_GROWTH * series.window) : 0;
  return Math.min(WINDOW_MAX, Math.max(grownWindow, remainingSteps));
}

/** Returns the key that a template predicts for a command, whose first word is its name. */
function fillTemplate({ parts }: Template, words: readonly string[]): string {
  return parts.map((part) => (typeof part === 'string' ? part : words[1 + FIRST_KEY + part])).join('');
}

/** An index of a long reply's items, for rule 3. A guess takes the same time however long the reply is. */
class ItemIndex {
  readonly #items: string[];
  readonly #positions: Map<string, number>;
  /** The lengths of the items, the longest first. */
  readonly #lengths: number[];

  constructor(listed: readonly unknown[]) {
    this.#items = listed.filter((item) => typeof item === 'string');
    const entries = this.#items.map((item, at) => [item, at] as const);
    // The reversal gives a repeated item its first position.
    this.#positions = new Map(entries.reverse());
    const lengths = new Set(this.#items.map((item) => item.length));
    lengths.delete(0);
    this.#lengths = [...lengths].sort((a, b) => b - a);
  }

  /** Returns the keys that have the next items in place of this key's; undefined if the key contains no item. */
  keysAfter(key: string): string[] | undefined {
    for (const length of this.#lengths)
      for (let start = key.length - length; start >= 0; start -= 1) {
        const at = this.#positions.get(key.slice(start, start + length));
        if (at === undefined) continue;
        const head = key.slice(0, start);
        const tail = key.slice(start + length);
        return this.#items.slice(at + 1, at + 1 + WINDOW_MAX).map((item) => head + item + tail);
      }
    return undefined;
  }
}

/**
 * Turns a key into the parts of a template. Replaces the longest argument in the key, and likewise in the text after
 * it.
 */
function partsOf(key: string, words: readonly string[], placeholdersLeft: number): Template['parts'] {
  let longest = '';
  for (const word of words) {
    if (word.length > longest.length && key.includes(word)) longest = word;
  }
  if (longest === '' || placeholdersLeft === 0) return [key];
  const start = key.indexOf(longest);
  const head = key.slice(0, start);
  const tail = key.slice(start + longest.length);
  return [head, words.indexOf(longest), ...partsOf(tail, words, placeholdersLeft - 1)];
}
