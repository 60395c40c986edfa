/**
 * The appends of a history, on lists and sorted sets that are stored in pages. A token is one element, behind the
 * filler.
 */
import { expect } from 'vitest';
import type { Appends, Keys } from './appends.ts';
import type { Answer, Eval, Send } from './caller.ts';

const FILLERS = 16;
/** A page holds a few elements, so appends keep splitting pages. */
const ELEMENT_BYTES = 400;

const FUNCTIONS = `
  local function isList(key) return redis.call('TYPE', key).ok == 'list' end
  local function read(key)
    local elements = redis.call(isList(key) and 'LRANGE' or 'ZRANGE', key, ${FILLERS}, -1)
    return (table.concat(elements):gsub(' +', ''))
  end
  local function append(key, element)
    if isList(key) then return redis.call('RPUSH', key, element) end
    return redis.call('ZADD', key, redis.call('ZCARD', key), element)
  end`;
const READ = `${FUNCTIONS}
  local texts = {}
  for at, key in ipairs(ARGV) do texts[at] = read(key) end
  return texts`;
const WRITE = `${FUNCTIONS}
  local texts = {read(KEYS[1]), read(KEYS[2])}
  append(KEYS[1], ARGV[2])
  append(ARGV[1], ARGV[2])
  return texts`;

export class PagedAppends {
  readonly #appends: Appends;

  constructor(appends: Appends) {
    this.#appends = appends;
  }

  async fill(send: Send, lists: readonly string[], sortedSets: readonly string[]): Promise<void> {
    const fillers = Array.from({ length: FILLERS }, (_, at) => elementOf(`${at}`));
    const answers = await send(
      ...lists.map((key) => ['RPUSH', key, ...fillers]),
      ...sortedSets.map((key) => ['ZADD', key, ...fillers.flatMap((filler, at) => [at, filler])]),
    );
    for (const { values } of answers) expect(values).toEqual([`${FILLERS}`]);
  }

  /** The gateway reads the keys that are not declared at different times. */
  async read(
    send: Send,
    keys: readonly string[],
    command: Eval = 'EVAL',
    declared: readonly string[] = [],
  ): Promise<Answer> {
    const [answer] = await send([command, READ, declared.length, ...declared, ...keys]);
    return this.#appends.record(this.#appends.token('pagedRead'), answer, keys, []);
  }

  /** The keys must be lists. */
  async multi(send: Send, [a, b, c]: Keys): Promise<Answer> {
    const token = this.#appends.token('pagedMulti');
    const push = (key: string) => ['RPUSH', key, elementOf(token)];
    const [, , , , answer] = await send(['MULTI'], ['LRANGE', a, FILLERS, -1], push(b), push(c), ['EXEC']);
    const values = answer.outcome === 'committed' ? [answer.values.slice(0, -2).join('').replaceAll(' ', '')] : [];
    return this.#appends.record(token, { ...answer, values }, [a], [b, c]);
  }

  async script(send: Send, [a, b, c]: Keys): Promise<Answer> {
    const token = this.#appends.token('pagedScript');
    const [answer] = await send(['EVAL', WRITE, 2, a, b, c, elementOf(token)]);
    return this.#appends.record(token, answer, [a, b], [a, c]);
  }
}

function elementOf(token: string): string {
  return token.padEnd(ELEMENT_BYTES);
}
