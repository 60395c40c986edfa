/** Transactions in more than 64 partitions: rule 7 in the header of coordination.ts. */
import { expect, it } from 'vitest';
import { step } from '@kvorum/test-support/core/rig';
import { abort, distributed, prepare, tagsOf } from './commands.ts';
import { LoneGroups, Pending } from './lone-groups.ts';

const PARTITIONS = 70;
const KEYS = tagsOf(PARTITIONS);
const increment = (keys: string[]) => distributed(keys.map((key) => step.add(key, 1n)));
const newGroups = () => new LoneGroups(PARTITIONS, PARTITIONS);

it('a wide transaction that meets a lock waits there, and holds only the earlier groups', () => {
  const groups = newGroups();
  const blocker = groups.plant(30, prepare([step.get(KEYS[29])]));
  const pending = groups.write(increment(KEYS));
  expect(groups.intents).toEqual(KEYS.map((_, place) => (place < 30 ? 1 : 0)));
  groups.send(30, abort(blocker));
  expect([pending.state, new Set(groups.values(...KEYS))]).toEqual(['committed', new Set(['1'])]);
  const waiting = groups.sent.filter(({ command }) => command.ageMs !== undefined);
  expect(waiting.map(({ name }) => name)).toEqual(['prepare 1', 'prepare 30']);
});

it('wide and narrow transactions on the same keys all commit, without any timeout', { tags: 'release' }, () => {
  const groups = newGroups();
  const lists = [KEYS, KEYS.toReversed(), KEYS.slice(3), [KEYS[60], KEYS[5]], [KEYS[20], KEYS[69]], KEYS.slice(1)];
  const all = lists.map((keys) => groups.enqueue(groups.request(increment(keys))));
  groups.settle();
  expect(new Set(all.map(({ state }) => state))).toEqual(new Set(['committed']));
  expect(groups.values(...KEYS)).toEqual(KEYS.map((key) => `${lists.filter((keys) => keys.includes(key)).length}`));
  expect(new Set(groups.intents)).toEqual(new Set([0]));
});

it('a vote that arrives after its intent has become stale does not abort the attempt', () => {
  const groups = newGroups();
  groups.hold('prepare 40');
  const pending = groups.write(increment(KEYS));
  const vote = new Pending();
  groups.last('prepare 40').deliver(vote);
  groups.rounds(5);
  groups.last('prepare 40').answer(vote.answer);
  expect([pending.state, groups.names.filter((name) => name === 'prepare 40').length]).toEqual(['committed', 1]);
});

it('a wide transaction with an unreachable group applies nothing and keeps no lock', () => {
  const groups = newGroups();
  groups.down.add(50);
  expect(groups.write(increment(KEYS)).state).toBe('unavailable');
  expect([new Set(groups.values(...KEYS)), new Set(groups.intents)]).toEqual([new Set([undefined]), new Set([0])]);
});

it('slow finishes of a wide transaction cause no further log entry, and one that times out is repeated', () => {
  const groups = newGroups();
  const finishes = KEYS.slice(1).map((_, place) => `finish ${place + 2}`);
  groups.hold(...finishes);
  expect(groups.write(increment(KEYS)).state).toBe('committed');
  const logLengths = () => [...groups.replicas.values()].map(({ log }) => log.logLength);
  const before = logLengths();
  groups.rounds(5);
  expect(logLengths()).toEqual(before);
  const [lost, ...slow] = finishes;
  for (const name of slow) groups.last(name).deliver();
  groups.last(lost).refuse('outcome-unknown');
  groups.rounds(1);
  expect([new Set(groups.values(...KEYS)), new Set(groups.intents)]).toEqual([new Set(['1']), new Set([0])]);
});
