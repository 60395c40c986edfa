/** Numbered messages that are never resent, and subscribers that must get each acknowledged one once and in order. */
import { expect } from 'vitest';
import type { Answer, Send } from '@kvorum/test-support/redis/caller';
import { ioredisAt } from '@kvorum/test-support/redis/library';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

const CHANNELS = ['first', 'second', 'third'];

export class Messages {
  readonly #bench: Bench;
  /** By the number of the message. */
  readonly #outcomes: Answer['outcome'][] = [];
  #sent = 0;

  constructor(bench: Bench) {
    this.#bench = bench;
  }

  get acknowledged(): number {
    return this.#outcomes.filter((outcome) => outcome === 'committed').length;
  }

  /** Sends one pipeline, whose last message commits with a key in any partition. Calls must not overlap. */
  async publish(send: Send): Promise<void> {
    const [first, second, third] = CHANNELS.map((channel) => ['PUBLISH', channel, this.#sent++]);
    const answers = await send(first, second, ['MULTI'], ['INCR', `published ${this.#sent % 16}`], third, ['EXEC']);
    this.#outcomes.push(answers[0].outcome, answers[1].outcome, answers[5].outcome);
  }

  /** The subscriber does not reconnect. */
  async subscribe(port: number) {
    const redis = ioredisAt({ bench: this.#bench, port }).on('error', () => undefined);
    const received: number[] = [];
    redis.on('message', (_, text) => received.push(Number(text)));
    await redis.subscribe(...CHANNELS);
    const first = this.#sent;
    return {
      /** Checks the messages that have been acknowledged so far. */
      expectAll: async (): Promise<void> => {
        const due = this.#outcomes.flatMap((outcome, n) => (n >= first && outcome === 'committed' ? [n] : []));
        const last = due.at(-1);
        const isOver = () => last === undefined || received.includes(last) || redis.status === 'end';
        await until(`message ${last}`, WAIT_MS_MAX, isOver);
        expect(redis.status).toBe('ready');
        const isDue = new Set(due);
        expect(received.filter((n) => isDue.has(n))).toEqual(due);
        expect(received).toEqual([...new Set(received)]);
        expect(received.filter((n) => this.#outcomes[n] === 'not-applied')).toEqual([]);
      },
    };
  }
}
