/** What a client has learned about one function of an index. State: that knowledge, per client and function. */
import type { Version } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import { IndexMemory } from './index-memory.ts';
import type { Placement, StoredIndex } from './stored-index.ts';

/** How long a client ignores further signs of a wrong entry after it has checked the index. */
const DOUBT_PAUSE_MS = 10 * 60_000;

export interface Knowledge {
  /** What the copy list gave last, and when the client began to read it. */
  placement?: Placement | undefined;
  readAtMs: number;
  /** The comparisons with copies that the list does not reflect, by id. A client that may not write keeps them. */
  readonly comparisons: Map<string, { readonly since: Version; readonly agrees: boolean }>;
  /** Whether the client has met an entry that another function has computed. It scans until it has checked. */
  isInDoubt: boolean;
  doubtedAtMs: number;
  /** When the next spot check is due, and the one that runs. */
  spotCheckAtMs: number;
  spotCheck?: Promise<void> | undefined;
  /** The `repairs` of the function's copy when the client first used it, or last repaired it. */
  repairs?: number | undefined;
  /** The identity that the client uses because another program computes other values under the declared one. */
  alias?: string | undefined;
}

const memory = new IndexMemory(
  (): Knowledge => ({
    readAtMs: 0,
    comparisons: new Map(),
    isInDoubt: false,
    doubtedAtMs: -Infinity,
    spotCheckAtMs: -Infinity,
  }),
  (index) => index.declaration,
);

export function knowledgeOf(context: ClientContext, index: StoredIndex): Knowledge {
  return memory.of(context, index);
}

/** Stops trusting the function's copy. Returns false if the client has done so recently. */
export function doubt(context: ClientContext, index: StoredIndex): boolean {
  const known = knowledgeOf(context, index);
  const nowMs = context.clock.monotonicMs();
  if (nowMs - known.doubtedAtMs < DOUBT_PAUSE_MS) return false;
  known.doubtedAtMs = nowMs;
  known.isInDoubt = true;
  known.placement = undefined;
  known.comparisons.clear();
  return true;
}
