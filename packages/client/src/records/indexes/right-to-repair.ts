/**
 * Decides who keeps a copy when two programs compute different values under one identity, as after a change of the
 * schema. The program that started later repairs the copy, so the old version of a deployment cannot undo the repair.
 * The other one goes on under an alias, like a new text of the function. Stateless.
 */
import { KvorumError } from '@kvorum/common';
import { CopyList } from './copy-list.ts';
import { knowledgeOf } from './function-knowledge.ts';
import { drawCopyId } from './index-keys.ts';
import type { KeySource } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';

/** Returns whether the client, which doubts its copy, may repair it. */
export async function claimRepair(source: KeySource, index: StoredIndex): Promise<boolean> {
  const { context } = source;
  const known = knowledgeOf(context, index);
  known.comparisons.clear();
  if (await countRepair(source, index, known.repairs).catch(falseIfForbidden)) return true;
  known.alias = `${index.identity}~${drawCopyId(context.random)}`;
  known.isInDoubt = false;
  return false;
}

/** Counts a repair in the list. Returns false if the copy has had another number of repairs than `expected`. */
export async function countRepair(source: KeySource, index: StoredIndex, expected?: number): Promise<boolean> {
  for (;;) {
    const list = await CopyList.read(source, index);
    const { own } = list;
    if (own === undefined) return true;
    const { repairs = 0 } = own;
    if (expected !== undefined && repairs !== expected) return false;
    if (!(await list.changing(own.id, { repairs: repairs + 1 }).store())) continue;
    knowledgeOf(source.context, index).repairs = repairs + 1;
    return true;
  }
}

function falseIfForbidden(error: unknown): false {
  if (error instanceof KvorumError && error.code === 'forbidden') return false;
  throw error;
}
