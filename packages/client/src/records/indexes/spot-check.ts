/**
 * Compares a few records with their entries when a client first relies on a copy that another client has listed its
 * function in. An identity does not show every change of a helper or a schema.
 *
 * Its state is in function-knowledge.ts.
 */
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { deadlineMissed } from '../../core/steps/errors.ts';
import { buildInBackground } from './background-builds.ts';
import { EntryComparison } from './compare-entries.ts';
import { doubt, knowledgeOf } from './function-knowledge.ts';
import { KeySource } from './key-source.ts';
import { readHomeState } from './registration.ts';
import { awaitShared } from './shared-work.ts';
import type { StoredIndex } from './stored-index.ts';

/** A call that needs only some partitions must not wait long for the others. */
const TIMEOUT_MS = 1000;
const RETRY_MS = 10_000;

/** Returns undefined if there is nothing to wait for. A check that cannot finish is repeated at a later use. */
export function spotCheck(context: ClientContext, index: StoredIndex, options: CallOptions): Promise<void> | undefined {
  const known = knowledgeOf(context, index);
  const { clock } = context;
  if (known.spotCheckAtMs > clock.monotonicMs() || !index.placement.isOwn || index.hasVersion) return undefined;
  known.spotCheck ??= KeySource.use(context, { timeoutMs: TIMEOUT_MS }, (source) => check(source, index))
    .catch(() => false)
    .then((isDone) => {
      known.spotCheckAtMs = isDone ? Infinity : clock.monotonicMs() + RETRY_MS;
      known.spotCheck = undefined;
    });
  const timedOut = () => deadlineMissed(`while the client checked ${index.title}`);
  return awaitShared(context, known.spotCheck, options, timedOut);
}

/** Returns false if the copy cannot be checked yet. */
async function check(source: KeySource, index: StoredIndex): Promise<boolean> {
  if ((await readHomeState(source, index.marker))?.isVerified !== true) return false;
  const agrees = await new EntryComparison(source, index, false).agreesAtStart();
  if (!agrees && doubt(source.context, index)) buildInBackground(source.context, index);
  return true;
}
