/**
 * MULTI, WATCH, scripts and pipelines, as a history for the serializability checker.
 *
 * The checker needs the order of each key's writes. A watch cannot give it, because commands share commits. So every
 * write appends a unique token to its key, and the final values are that order. A read is that of the last token, and
 * its version is the number of tokens.
 */
import { serializabilityComplaints } from '../../simulations/src/checkers/serializability.ts';
import type { Transaction } from '../../simulations/src/checkers/transaction-history.ts';
import type { DecidedChange } from '../../simulations/src/checkers/watch-events.ts';
import type { Answer, Eval, Send } from './caller.ts';

/** Different keys. */
export type Keys = readonly [string, string, string];

/** The third key is not declared, so the gateway meets it while the script runs. */
const SCRIPT = `
  local a, b = redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])
  redis.call('SET', KEYS[1], (a or '') .. ARGV[2])
  redis.call('APPEND', ARGV[1], ARGV[2])
  return {a, b}`;
const READ = `
  local texts = {}
  for at, key in ipairs(KEYS) do texts[at] = redis.call('GET', key) end
  return texts`;

export class Appends {
  readonly #history: Transaction[] = [];
  readonly #seen: { readonly name: string; readonly key: string; readonly text: string }[] = [];
  /**
   * For each pipeline a key that exists only here. Its commands write it in turn, which makes the checker demand their
   * order.
   */
  readonly #pipelines = new Map<string, string>();
  #tokens = 0;

  async mget(send: Send, keys: readonly string[]): Promise<Answer> {
    const [answer] = await send(['MGET', ...keys]);
    return this.record(this.token('mget'), answer, keys, []);
  }

  async multi(send: Send, [a, b, c]: Keys): Promise<Answer> {
    const token = this.token('multi');
    const answers = await send(['MULTI'], ['GET', a], ['GET', b], ['APPEND', b, token], ['APPEND', c, token], ['EXEC']);
    return this.record(token, answers[5], [a, b], [b, c]);
  }

  /** A missed change of `a` is a lost update, and one of `b` is write skew. */
  async watch(send: Send, [a, b, c]: Keys): Promise<Answer> {
    const token = this.token('watch');
    const [, read] = await send(['WATCH', a, b], ['MGET', a, b]);
    if (read.outcome !== 'committed') return send(['UNWATCH']).then(() => read);
    const answers = await send(['MULTI'], ['SET', a, (read.values[0] ?? '') + token], ['APPEND', c, token], ['EXEC']);
    return this.record(token, { ...answers[3], invokedAt: read.invokedAt, values: read.values }, [a, b], [a, c]);
  }

  async script(send: Send, [a, b, c]: Keys): Promise<Answer> {
    const token = this.token('script');
    const [answer] = await send(['EVAL', SCRIPT, 2, a, b, c, token]);
    return this.record(token, answer, [a, b], [a, c]);
  }

  async readingScript(send: Send, command: Eval, keys: readonly string[]): Promise<Answer> {
    const [answer] = await send([command, READ, keys.length, ...keys]);
    return this.record(this.token('readingScript'), answer, keys, []);
  }

  /** Its commands need not be atomic together. */
  async pipeline(send: Send, [a, b, c]: Keys): Promise<Answer> {
    const steps = [a, b, c, a].map((key, at) => ({ key, token: this.token('pipeline'), isWrite: at < 2 }));
    const answers = await send(
      ...steps.map(({ key, token, isWrite }) => (isWrite ? ['APPEND', key, token] : ['GET', key])),
    );
    const order = this.token('order');
    for (const [at, { key, token, isWrite }] of steps.entries()) {
      const answer = answers[at] as Answer;
      const isOrdered = answer.outcome === 'committed';
      if (isOrdered) this.#pipelines.set(order, (this.#pipelines.get(order) ?? '') + token);
      this.record(token, answer, isWrite ? [] : [key], [...(isWrite ? [key] : []), ...(isOrdered ? [order] : [])]);
    }
    return answers.at(-1) as Answer;
  }

  /** `final` has the values of all keys, read at one instant after everything else. */
  complaints(final: ReadonlyMap<string, string>): string[] {
    const changes = [...final, ...this.#pipelines].flatMap(([key, text]) =>
      tokensOf(text).map((value, at): DecidedChange => {
        return { type: 'put', key, value, revision: at + 1, at: { proposedMs: 0, decidedMs: Infinity } };
      }),
    );
    const written = new Set(this.#history.flatMap(({ writes }) => writes.map(({ key, value }) => `${key}=${value}`)));
    return [
      ...changes
        .filter(({ key, value }) => !written.has(`${key}=${value}`))
        .map(({ key, value }) => `nobody wrote ${key}=${value}`),
      ...this.#seen
        .filter(({ key, text }) => !final.get(key)?.startsWith(text))
        .map(({ name, key }) => `${name} read a value of ${key} that the final one does not begin with`),
      ...serializabilityComplaints(this.#history, changes),
    ];
  }

  token(kind: string): string {
    return `${kind}${++this.#tokens};`;
  }

  /** The first values of the answer are those of the keys that were read. */
  record(name: string, answer: Answer, read: readonly string[], written: readonly string[]): Answer {
    const { outcome, values, invokedAt: invokedMs, returnedAt: returnedMs } = answer;
    const reads = (values.length === 0 ? [] : read).map((key, at) => {
      const text = values[at] ?? '';
      this.#seen.push({ name, key, text });
      const tokens = tokensOf(text);
      return { key, value: tokens.at(-1), version: tokens.length };
    });
    const writes = written.map((key) => ({ key, value: name }));
    this.#history.push({ name, invokedMs, returnedMs, outcome, reads, writes });
    return answer;
  }
}

function tokensOf(text: string): string[] {
  return text.match(/[^;]+;?/g) ?? [];
}
