/**
 * The services that nodes can call: three key-value stores with different guarantees, and a timestamp oracle. They have
 * the same latency as nodes, and are never partitioned. As in the harness, an unknown request gets no reply.
 */
import type { Body, Message } from '../node/message.ts';
import { canonicalText } from '../node/message.ts';
import type { Network } from './network.ts';
import type { Chance } from './random.ts';

/** A store's values, by their key as canonical JSON. */
type State = ReadonlyMap<string, string>;

interface Answer {
  readonly reply: Body | undefined;
  readonly state: State;
}

/** The number of recent states of the sequential store that a request may still see. */
const STATES_KEPT = 32;

export function registerServices(network: Network, chance: Chance): void {
  const register = (id: string, serve: (body: Body, src: string) => Body | undefined): void =>
    network.register(id, ({ src, body }: Message) => {
      const reply = serve(body, src);
      if (reply !== undefined && network.has(src))
        network.send({ src: id, dest: src, body: { ...reply, in_reply_to: body.msg_id ?? null } as unknown as Body });
    });
  register('lin-kv', linearizable());
  register('seq-kv', sequential(chance));
  register('lww-kv', lastWriteWins(chance));
  let timestamp = -1;
  register('lin-tso', ({ type }) => (type === 'ts' ? { type: 'ts_ok', ts: (timestamp += 1) } : undefined));
}

function linearizable(): (body: Body) => Body | undefined {
  let state: State = new Map();
  return (body) => {
    const answer = execute(state, body);
    state = answer.state;
    return answer.reply;
  };
}

/**
 * A sequentially consistent store. A request that changes nothing may be answered from an old state, but never from one
 * older than its caller has seen.
 */
function sequential(chance: Chance): (body: Body, src: string) => Body | undefined {
  const states: State[] = [new Map()];
  let first = 0;
  const seen = new Map<string, number>();
  return (body, src) => {
    const newest = first + states.length - 1;
    const oldest = Math.max(first, seen.get(src) ?? 0);
    const at = oldest + chance.below(newest - oldest + 1);
    const past = states[at - first] as State;
    const stale = execute(past, body);
    if (stale.state === past) {
      seen.set(src, at);
      return stale.reply;
    }
    const present = states.at(-1) as State;
    const { state, reply } = execute(present, body);
    if (state !== present) states.push(state);
    if (states.length > STATES_KEPT) {
      states.shift();
      first += 1;
    }
    seen.set(src, first + states.length - 1);
    return reply;
  };
}

/**
 * A store with two replicas. Each request goes to a random one, which sometimes merges the other's data first. The
 * later write of a key wins.
 */
function lastWriteWins(chance: Chance): (body: Body) => Body | undefined {
  const copies = [
    new Map<string, { time: number; value: string }>(),
    new Map<string, { time: number; value: string }>(),
  ];
  let time = 0;
  return (body) => {
    const copy = chance.pick(copies);
    if (chance.fraction() < 0.5) {
      for (const other of copies)
        for (const [key, entry] of other) if (entry.time > (copy.get(key)?.time ?? 0)) copy.set(key, entry);
    }
    const before: State = new Map([...copy].map(([key, { value }]) => [key, value]));
    const { state, reply } = execute(before, body);
    time += 1;
    for (const [key, value] of state) if (before.get(key) !== value) copy.set(key, { time, value });
    return reply;
  };
}

/** Executes a request. It returns the same state object if nothing has changed. */
function execute(state: State, body: Body): Answer {
  const key = canonicalText(body['key']);
  const found = state.get(key);
  const write = (value: unknown, type: string): Answer => {
    const text = canonicalText(value);
    return { reply: { type }, state: text === found ? state : new Map(state).set(key, text) };
  };
  const refuse = (code: number, text: string): Answer => ({ reply: { type: 'error', code, text }, state });
  switch (body.type) {
    case 'read':
      if (found === undefined) return refuse(20, 'key does not exist');
      return { reply: { type: 'read_ok', value: JSON.parse(found) as unknown }, state };
    case 'write':
      return write(body['value'], 'write_ok');
    case 'cas':
      if (found === undefined && body['create_if_not_exists'] !== true) return refuse(20, 'key does not exist');
      if (found !== undefined && found !== canonicalText(body['from']))
        return refuse(22, `current value ${found} is not ${JSON.stringify(body['from'])}`);
      return write(body['to'], 'cas_ok');
    default:
      return { reply: undefined, state };
  }
}
