/** The commands that combine sets or sorted sets. */
import type { Aggregate, Input, Operation } from '../data/algebra.ts';
import { aggregates, difference, intersection, intersectionSize, membersOf, union } from '../data/algebra.ts';
import type { Dictionary } from '../data/dictionary.ts';
import type { Draft } from '../data/draft.ts';
import { parseCount, parseDouble, parseInteger, parsePositive } from '../data/numbers.ts';
import type { Scored } from '../data/sorted-set.ts';
import { SortedSet } from '../data/sorted-set.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, syntaxError } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { allKeys, reading, writing } from './command.ts';
import { rangeReply } from './sorted-sets.ts';
import { expectResult, extentOf, storeResult } from './store-result.ts';

interface Query {
  inputs: readonly Input[];
  aggregate: Aggregate;
  hasScores: boolean;
  limit: number;
}

type Option = 'weights' | 'aggregate' | 'withscores' | 'limit';

/** Computes a result, and announces the work of storing it as soon as its extent is known. */
type StoredOperation = (draft: Draft, type: 'set' | 'zset', inputs: readonly Input[], aggregate: Aggregate) => Scored[];

const SCORING: readonly Option[] = ['weights', 'aggregate'];

const storedUnion: StoredOperation = (draft, type, inputs, aggregate) => {
  const size = inputs.reduce((sum, { members }) => sum + members.size, 0);
  const bytes = inputs.reduce((sum, { members }) => sum + members.bytes, 0);
  expectResult(draft, type, { size, bytes });
  return union(draft.host, inputs, aggregate);
};

/** For an operation whose result can be far smaller than its inputs, so that only the result tells its extent. */
function measured(operation: Operation): StoredOperation {
  return (draft, type, inputs, aggregate) => {
    const entries = operation(draft.host, inputs, aggregate);
    expectResult(draft, type, extentOf(entries));
    return entries;
  };
}

export const setAlgebraCommands: Commands = {
  sunion: returningSet(union),
  sunionstore: storingSet(storedUnion),
  sinter: returningSet(intersection),
  sinterstore: storingSet(measured(intersection)),
  sintercard: reading(-3, countInSets, countedKeys),
  sdiff: returningSet(difference),
  sdiffstore: storingSet(measured(difference)),
};

export const sortedAlgebraCommands: Commands = {
  zunion: returningSorted('zunion', union, SCORING),
  zunionstore: storingSorted('zunionstore', storedUnion, SCORING),
  zinter: returningSorted('zinter', intersection, SCORING),
  zinterstore: storingSorted('zinterstore', measured(intersection), SCORING),
  zintercard: reading(-3, countInSorted, countedKeys),
  zdiff: returningSorted('zdiff', difference, []),
  zdiffstore: storingSorted('zdiffstore', measured(difference), []),
};

function returningSet(operation: Operation): Command {
  const run: Command['run'] = (draft, keys) => ({
    type: 'set',
    items: membersOf(operation(draft.host, setsAt(draft, keys), aggregates.sum)),
  });
  return reading(-2, run, allKeys);
}

function storingSet(operation: StoredOperation): Command {
  const run: Command['run'] = (draft, [target, ...keys]) =>
    storeResult(draft, target, 'set', operation(draft, 'set', setsAt(draft, keys), aggregates.sum));
  return writing(-3, run, allKeys);
}

function countInSets(draft: Draft, [given, ...words]: Arguments): Reply {
  const count = parsePositive(given, 'ERR numkeys should be greater than 0');
  if (count > words.length) fail("ERR Number of keys can't be greater than number of args");
  const { limit } = parseOptions([], words.slice(count), ['limit']);
  return intersectionSize(draft.host, setsAt(draft, words.slice(0, count)), limit);
}

function returningSorted(name: string, operation: Operation, options: readonly Option[]): Command {
  const run: Command['run'] = (draft, args) => {
    const { inputs, aggregate, hasScores } = parseQuery(draft, name, args, [...options, 'withscores']);
    return rangeReply(operation(draft.host, inputs, aggregate).sort(compareScored), hasScores);
  };
  return reading(-3, run, countedKeys);
}

function storingSorted(name: string, operation: StoredOperation, options: readonly Option[]): Command {
  const run: Command['run'] = (draft, [target, ...args]) => {
    const { inputs, aggregate } = parseQuery(draft, name, args, options);
    return storeResult(draft, target, 'zset', operation(draft, 'zset', inputs, aggregate));
  };
  return writing(-4, run, ([target, ...args]) => [target, ...countedKeys(args)]);
}

function countInSorted(draft: Draft, args: Arguments): Reply {
  const { inputs, limit } = parseQuery(draft, 'zintercard', args, ['limit']);
  return intersectionSize(draft.host, inputs, limit);
}

/** The keys that follow their number; none if that is out of range. */
function countedKeys([given, ...words]: readonly string[]): string[] {
  const count = Number(given);
  return count > 0 && count <= words.length ? words.slice(0, count) : [];
}

function setsAt(draft: Draft, keys: readonly string[]): Input[] {
  return keys.map((key) => ({ members: draft.collection(key, 'set').fields, weight: 1 }));
}

/** The commands on sorted sets take sets too. */
function scoresAt(draft: Draft, key: string): Dictionary {
  const value = draft.value(key);
  return value instanceof SortedSet ? value.scores : draft.collection(key, 'set').fields;
}

/** Parses the number of keys, the keys and the options. Redis reports a wrong type before a wrong option. */
function parseQuery(draft: Draft, name: string, args: readonly string[], allowed: readonly Option[]): Query {
  const [given = '', ...words] = args;
  const count = parseInteger(given);
  if (count < 1) fail(`ERR at least 1 input key is needed for '${name}' command`);
  if (count > words.length) syntaxError();
  const inputs = words.slice(0, count).map((key) => ({ members: scoresAt(draft, key), weight: 1 }));
  return parseOptions(inputs, words.slice(count), allowed);
}

function parseOptions(inputs: readonly Input[], words: readonly string[], allowed: readonly Option[]): Query {
  const query: Query = { inputs, aggregate: aggregates.sum, hasScores: false, limit: Infinity };
  const unread = words.toReversed();
  const next = (): string => unread.pop() ?? syntaxError();
  while (unread.length > 0) {
    const word = next().toLowerCase();
    switch (allowed.find((option) => option === word) ?? syntaxError()) {
      case 'weights':
        if (unread.length < inputs.length) syntaxError();
        query.inputs = inputs.map(({ members }) => ({
          members,
          weight: parseDouble(next(), 'ERR weight value is not a float'),
        }));
        break;
      case 'aggregate':
        query.aggregate = parseAggregate(next().toLowerCase());
        break;
      case 'withscores':
        query.hasScores = true;
        break;
      case 'limit':
        query.limit = parseCount(next(), "ERR LIMIT can't be negative") || Infinity;
    }
  }
  return query;
}

function parseAggregate(name: string): Aggregate {
  return Object.hasOwn(aggregates, name) ? aggregates[name as keyof typeof aggregates] : syntaxError();
}

function compareScored(a: Scored, b: Scored): number {
  const isBefore = a.score === b.score ? a.member < b.member : a.score < b.score;
  return isBefore ? -1 : 1;
}
