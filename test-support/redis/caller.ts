/** A sequential client of a history. It has a connection to each gateway, and uses them in turn. */
import type { Bench } from '../servers/bench.ts';
import { until, WAIT_MS_MAX, within } from '../servers/deadline.ts';
import type { Word } from './resp-client.ts';
import { RespClient } from './resp-client.ts';

export interface Answer {
  readonly outcome: 'committed' | 'not-applied' | 'unknown';
  /** The strings, numbers and nulls of the reply, without its nesting. */
  readonly values: readonly (string | undefined)[];
  readonly reply: string;
  /** Places in the order of the events that this process saw. `returnedAt` is Infinity for an unknown outcome. */
  readonly invokedAt: number;
  readonly returnedAt: number;
}

type Command = readonly Word[];
/** Sends a pipeline. Rejects on any error reply other than TRYAGAIN and UNKNOWN. */
export type Send = <const Commands extends readonly Command[]>(
  ...commands: Commands
) => Promise<{ [Place in keyof Commands]: Answer }>;

export type Eval = 'EVAL' | 'EVAL_RO';

/** Sends each command as a script that calls it. Its first argument must be its only key. */
export function inScripts(send: Send, command: Eval): Send {
  const script = 'return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))';
  const wrap = ([name, key, ...words]: Command) => [command, script, 1, key, name, ...words] as Command;
  return ((...commands: readonly Command[]) => send(...commands.map(wrap))) as Send;
}

let events = 0;

export class Caller {
  readonly #ports: readonly number[];
  readonly #connections = new Map<number, RespClient>();
  #turn: number;

  constructor(bench: Bench, ports: readonly number[], first: number) {
    this.#ports = ports;
    this.#turn = first;
    bench.atEnd(() => this.#connections.forEach(({ socket }) => socket.destroy()));
  }

  /** The next gateway that accepts a connection. */
  async next(): Promise<{ readonly place: number; readonly send: Send }> {
    const { place, connection } = await until('gateway', WAIT_MS_MAX, () => this.#open());
    const send = async (...commands: readonly Command[]): Promise<Answer[]> => {
      const invokedAt = ++events;
      const replies = await within(`reply to ${commands.join('; ')}`, WAIT_MS_MAX, connection.pipeline(commands));
      const returnedAt = ++events;
      return replies.map((reply) => answerOf(reply, invokedAt, returnedAt));
    };
    return { place, send: send as Send };
  }

  async #open() {
    const place = this.#turn++ % this.#ports.length;
    let connection = this.#connections.get(place);
    if (connection === undefined || connection.socket.destroyed)
      this.#connections.set(place, (connection = await RespClient.open(this.#ports[place] as number)));
    return { place, connection };
  }
}

function answerOf(reply: string, invokedAt: number, returnedAt: number): Answer {
  const answer = { reply, invokedAt, returnedAt, values: [] };
  if (reply === 'closed' || reply.startsWith('-UNKNOWN '))
    return { ...answer, outcome: 'unknown', returnedAt: Infinity };
  // The null is that of an EXEC whose watched keys have changed.
  if (reply.startsWith('-TRYAGAIN ') || reply === '*-1\r\n') return { ...answer, outcome: 'not-applied' };
  if (/^-/m.test(reply)) throw new Error(`unexpected reply: ${reply}`);
  // No value of these histories has a line break.
  const values = [...reply.matchAll(/^(?:\$-1|(?:\$\d+\r\n|[+:])(.*))\r\n/gm)].map((match) => match[1]);
  return { ...answer, outcome: 'committed', values };
}
