/** The event loop and the thread give a script the same replies, errors and writes. */
import { expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { isHiddenKey } from '../src/data/names.ts';
import { decodeLink } from '../src/data/value.ts';
import type { Outcome } from '../src/execution/run-batch.ts';
import type { Protocol } from '../src/resp/encode-reply.ts';
import { DEEP_SCRIPTS } from './support/deep-scripts.ts';
import { EDGE_NUMBERS, MEDDLERS, NUMBER_SCRIPTS, OBSERVER, SCRIPTS } from './support/lua-scripts.ts';
import type { Words } from './support/random-commands.ts';
import { CALLING_SCRIPTS, RandomCommands } from './support/random-commands.ts';
import { ScriptPlaces } from './support/script-places.ts';

/** These commands give another reply each time, or need a session. */
const UNREPEATABLE = /^(?:spop|[hsz]rand\w+|randomkey|time|info|pubsub|eval\w*)$/i;

/** Leaves out what each run draws at random: the ids of pages and messages, and the addresses in Lua's texts. */
function comparable(outcome: Outcome): unknown {
  if (outcome.type !== 'done') return outcome;
  const replies = outcome.replies.map((reply) => reply.replace(/(table|function): 0x\w+/g, '$1'));
  const changes = outcome.changes.map((change) => {
    if (isHiddenKey(change.key)) return change.type;
    const link = change.type === 'put' ? decodeLink(change.value) : undefined;
    return link === undefined ? change : { ...change, value: link.type };
  });
  return { ...outcome, replies, changes };
}

/** Runs the commands in both places, and returns the thread's outcome. */
async function compare(places: ScriptPlaces, commands: readonly Words[], protocol?: Protocol): Promise<Outcome> {
  await places.introduce(commands);
  const [chosen, inThread] = [await places.run(commands, protocol), await places.runInThread(commands, protocol)];
  expect(comparable(chosen), JSON.stringify(commands)).toEqual(comparable(inThread));
  return inThread;
}

it.each(sampleOf([1, 2], 2))('random commands in scripts agree, with seed %i', async (seed) => {
  const places = new ScriptPlaces();
  const random = new RandomCommands(seed);
  for (let round = 0; round < 150; round += 1) {
    const commands = random.next().flatMap((each) => each.commands);
    const repeatable = commands.filter(([name = '']) => !UNREPEATABLE.test(name)).slice(0, 8);
    const scripts = repeatable.map((words, at) => ['eval', CALLING_SCRIPTS[(round + at) % 3], '0', ...words]);
    places.commit(await compare(places, scripts, round % 2 === 0 ? 2 : 3));
  }
  expect(places.counts.loop - places.counts.thread).toBeGreaterThan(140);
});

it('values, errors, libraries and settings agree', async () => {
  const places = new ScriptPlaces();
  places.commit(
    await places.runInThread([
      ['hset', 'h', 'a', '1'],
      ['set', 's', 'text'],
    ]),
  );
  const numbers = NUMBER_SCRIPTS.map((source, at) => [source, EDGE_NUMBERS[(7 * at) % EDGE_NUMBERS.length]]);
  const sources = [...SCRIPTS, ...MEDDLERS.flatMap((source) => [source, OBSERVER])];
  const repeatable = sources.filter(
    (source) => source === OBSERVER || !/math\.random\(|['"](?:time|spop)['"]/i.test(source),
  );
  for (const [source, first = 'a'] of [...repeatable.map((each) => [each]), ...numbers])
    await compare(places, [['eval', source, '2', 's', 'h', first, 'b', '3']]);
  expect(places.counts.thread).toBeLessThan(10);
});

it.each([10, 195, 3000])('scripts of depth %i agree', async (depth) => {
  const places = new ScriptPlaces();
  for (const { script } of DEEP_SCRIPTS) await compare(places, [['eval', script, '1', 'k', `${depth}`]]);
  expect(places.counts.loop).toBe(DEEP_SCRIPTS.length);
});

it('scripts on a collection in pages agree', async () => {
  const places = new ScriptPlaces();
  const fill = "for i = 1, 2000 do redis.call('xadd', 'x', i, 'field', ('v'):rep(100)) end";
  const createGroup = ['xgroup', 'create', 'x', 'g', '0'];
  // A thread ends a batch early if it has run for long, as the fill does on a busy machine.
  places.commit(await places.runInThread([['eval', fill, '0']]));
  places.commit(await places.runInThread([createGroup]));
  const handOvers = [];
  for (const count of ['1', '50', '2000']) {
    const read = `return redis.call('xreadgroup', 'group', 'g', 'c', 'count', ${count}, 'noack', 'streams', 'x', '>')`;
    await compare(places, [['eval', read, '0']]);
    handOvers.push(places.counts.thread);
  }
  expect(places.counts.loop).toBe(3);
  // Only the whole stream exceeds the budget of the event loop.
  expect(handOvers).toEqual([0, 0, 1]);
});
