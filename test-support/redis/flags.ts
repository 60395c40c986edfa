/**
 * One writer pipelines SET data, SET flag. Whoever pipelines GET flag, GET data must find the data at least as new as
 * the flag.
 */
import type { Answer, Send } from './caller.ts';

type KeysOf = (generation: number) => readonly [data: string, flag: string];

export class Flags {
  readonly #keysOf: KeysOf;
  /** A write that failed may still arrive, so new keys follow it. */
  #generation = 0;
  #written = 0;
  /** The numbers whose SET of the data got an error. As in Redis, the rest of the pipeline runs anyway. */
  readonly #refused = new Set<number>();
  readonly #seen: { readonly flag: number; readonly data: number }[] = [];

  constructor(keysOf: KeysOf) {
    this.#keysOf = keysOf;
  }

  async write(send: Send): Promise<Answer> {
    const n = ++this.#written;
    const [dataKey, flagKey] = this.#keysOf(this.#generation);
    const [data, flag] = await send(['SET', dataKey, n], ['SET', flagKey, n]);
    if (data.reply.startsWith('-')) this.#refused.add(n);
    if (data.outcome !== 'committed' || flag.outcome !== 'committed') this.#generation += 1;
    return flag;
  }

  async read(send: Send): Promise<Answer> {
    const [dataKey, flagKey] = this.#keysOf(this.#generation);
    const [flag, data] = await send(['GET', flagKey], ['GET', dataKey]);
    if (flag.outcome === 'committed' && data.outcome === 'committed')
      this.#seen.push({ flag: Number(flag.values[0] ?? 0), data: Number(data.values[0] ?? 0) });
    return data;
  }

  complaints(): string[] {
    if (new Set(this.#seen.map(({ flag }) => flag)).size < 3) return ['the readers hardly saw the flag change'];
    return this.#seen
      .filter(({ flag, data }) => data < flag && !this.#refused.has(flag))
      .map(({ flag, data }) => `flag ${flag} was seen before its data, which was ${data}`);
  }
}
