/**
 * Frees the retained pages of deleted collections in bounded steps, for purges and restores. Stateless.
 *
 * Invariants: the retained head goes first, so no revert links to a part of the pages; the retention record goes last,
 * so a later step or a gateway finds the rest.
 */
import type { KeyRange } from '@kvorum/common';
import { keysWith, mapKeyToBytes, NO_KEY } from '@kvorum/common';
import type { RetentionRecord } from '@kvorum/common/internal';
import {
  ATTACHMENT_ID_BYTES,
  decodeRetention,
  hiddenKinds,
  keyOfId,
  RETENTION_RECORDS,
  SAVED_HIDDEN_KEYS,
} from '@kvorum/common/internal';
import { isInRange } from '../storage/key-order.ts';
import type { Purge } from './history/segment.ts';
import type { IntentTable } from './intents/intent-table.ts';
import { keyLock } from './intents/lock-set.ts';
import { isInUse } from './key-value/retained-filter.ts';
import type { Keyspace } from './keyspace.ts';
import type { ApplyContext } from './state-machine.ts';
import { KEY_WORK_BYTES } from './state-machine.ts';

interface Holders {
  readonly keys: Keyspace;
  readonly intents: IntentTable;
}

interface Step {
  readonly freed: readonly Uint8Array[];
  readonly workBytes: number;
  /** The key of the retention record at which the next step begins; undefined after the last step. */
  readonly next: Uint8Array | undefined;
}

/** A much larger step delays the heartbeats of a busy node. */
const STEP_WORK_BYTES = 1024 * 1024;
const NO_STEP: Step = { freed: [], workBytes: 0, next: undefined };
const SAVED_EXCEPT_PAGES: readonly KeyRange[] = [
  { start: NO_KEY, end: undefined },
  { start: mapKeyToBytes(hiddenKinds.owner), end: SAVED_HIDDEN_KEYS.end },
];

/** Plans to end the retentions that began before a purge of their key. Throws `COLD`. */
export function planPurgeStep(holders: Holders, start: Uint8Array | undefined, purges: readonly Purge[]): Step {
  if (start === undefined) return NO_STEP;
  return planStep(holders, start, ({ version, owner }) =>
    purges.some((purge) => version < purge.revision && isInRange(purge, owner)),
  );
}

/** Plans to end all retentions, if the group holds only pages. Throws `COLD`. */
export function planFenceStep(holders: Holders): Step {
  for (const range of SAVED_EXCEPT_PAGES) {
    const [first] = holders.keys.inOrder(range);
    if (first !== undefined) return NO_STEP;
  }
  return planStep(holders, RETENTION_RECORDS.start, () => true);
}

/** Deletes the keys of a step at a revision of their own. */
export function applyStep(keys: Keyspace, { freed, workBytes }: Step, context: ApplyContext): void {
  context.workBytes += workBytes;
  if (freed.length === 0) return;
  const revision = context.nextRevision();
  for (const key of freed) keys.remove(key, 'delete', revision);
}

/** A step ends early at a key that an intent has locked, because a revert may be about to commit. */
function planStep(
  { keys, intents }: Holders,
  start: Uint8Array,
  isEnding: (retention: RetentionRecord) => boolean,
): Step {
  const freed: Uint8Array[] = [];
  let workBytes = 0;
  const mustStopAt = (key: Uint8Array) => workBytes >= STEP_WORK_BYTES || intents.isLocked(keyLock(key));
  for (const record of keys.inOrder({ start, end: RETENTION_RECORDS.end })) {
    if (mustStopAt(record.key)) return { freed, workBytes, next: record.key };
    const retention = decodeRetention(record);
    if (isEnding(retention)) {
      for (const { key, value } of retainedPagesOf(keys, retention.id)) {
        if (mustStopAt(key)) return { freed, workBytes, next: record.key };
        freed.push(key);
        workBytes += KEY_WORK_BYTES + value.length;
      }
      freed.push(record.key);
    }
    workBytes += KEY_WORK_BYTES + record.value.length;
  }
  return { freed, workBytes, next: undefined };
}

function retainedPagesOf(keys: Keyspace, id: string): ReturnType<Keyspace['inOrder']> {
  // A shorter id would name the pages of other collections too.
  if (id.length !== ATTACHMENT_ID_BYTES || isInUse(keys, id)) return [];
  return keys.inOrder(keysWith(keyOfId('attachment', id)));
}
