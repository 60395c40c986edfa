/**
 * The commands on HyperLogLogs. A write costs a commit, so they write only to create a key or to raise a register.
 * Unlike in Redis, PFCOUNT does not store its result.
 */
import type { Draft } from '../data/draft.ts';
import { estimate } from '../data/hyperloglog/estimate.ts';
import type { Registers } from '../data/hyperloglog/registers.ts';
import { emptyRegisters } from '../data/hyperloglog/registers.ts';
import { EMPTY_SKETCH, Sketch } from '../data/hyperloglog/sketch.ts';
import type { Reply } from '../resp/reply.ts';
import { OK } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { allKeys, reading, writing } from './command.ts';

/** Merging a dense sketch takes about as long as handling so many elements. */
const MERGE_COST = 50;

export const hyperLogLogCommands: Commands = {
  pfadd: writing(-2, add),
  pfcount: reading(-2, count, allKeys),
  pfmerge: writing(-2, merge, allKeys),
};

function add(draft: Draft, [key, ...elements]: Arguments): Reply {
  draft.host.expectWork?.(elements.length);
  const before = sketchAt(draft, key);
  const after = (before ?? EMPTY_SKETCH).with(elements);
  if (after === before) return 0;
  draft.save(key, after.value);
  return 1;
}

function count(draft: Draft, keys: Arguments): Reply {
  if (keys.length > 1) return estimate(unionOf(draft, keys));
  return sketchAt(draft, keys[0])?.count() ?? 0n;
}

function merge(draft: Draft, keys: Arguments): Reply {
  const [target] = keys;
  const before = sketchAt(draft, target)?.registers();
  const union = unionOf(draft, keys);
  if (before === undefined || Buffer.compare(before, union) !== 0) draft.save(target, Sketch.of(union).value);
  return OK;
}

function sketchAt(draft: Draft, key: string): Sketch | undefined {
  const value = draft.get(key, 'string');
  return value === undefined ? undefined : new Sketch(value);
}

/** A repeated key is merged once, so the limit on a request's reads also bounds its time. */
function unionOf(draft: Draft, keys: readonly string[]): Registers {
  draft.host.expectWork?.(keys.length * MERGE_COST);
  const union = emptyRegisters();
  for (const key of new Set(keys)) sketchAt(draft, key)?.mergeInto(union);
  return union;
}
