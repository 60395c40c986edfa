/**
 * Which heirs of a split group get a stored record. Only the record's storage key decides that, because a tombstone has
 * no value. Stateless.
 */
import type { GroupId } from '@kvorum/common';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { RecordSpan } from '../../storage/record-span.ts';
import { routingKeyIn, tallyOfIndexRecord } from '../indexes/index-records.ts';
import { GROUP_RECORD, NUMBER_NAME_LENGTH, SIDE_RECORD, sideKinds } from '../side-records.ts';
import { MACHINE_RECORD } from '../state-machine.ts';
import { TIMERS_TALLY } from '../expiry/timer-records.ts';
import type { Division } from '../splits/division.ts';

/**
 * A number is the only heir that gets the record. Every heir gets a record that is `copied`. None gets a record that is
 * `left out`: the cut writes new ones, if any (records-at-cut.ts).
 */
export type Fate = GroupId | 'copied' | 'left out';

/** `kept` stays with the parent. A function finds the key that the record follows, within the record's name. */
type Rule = 'kept' | 'copied' | 'left out' | ((name: Uint8Array) => Uint8Array);

/** The length of the two bytes that precede the name of a side record. */
const SIDE_PREFIX_BYTES = 2;

const wholeName: Rule = (name) => name;

const sideRules: Record<keyof typeof sideKinds, Rule> = {
  restoreDeletions: 'copied',
  leasedKey: wholeName,
  lease: 'left out',
  timerSummary: 'left out',
  deadline: wholeName,
  timer: (name) => name.subarray(NUMBER_NAME_LENGTH),
  resultQueue: 'copied',
  result: 'copied',
  resultDeadline: 'copied',
  // The cut waits until there is no intent.
  intent: 'left out',
  commit: 'kept',
  watermark: 'kept',
  historySummary: 'left out',
  historySegment: 'kept',
  expiryTime: 'copied',
  purges: 'left out',
  previousSizes: 'kept',
  usage: 'left out',
  largeCommits: 'kept',
  backups: 'kept',
  discards: 'copied',
  indexRegistration: 'left out',
  indexRecord: routingKeyIn,
};

const groupRules: Record<keyof typeof GROUP_RECORD, Rule> = {
  installed: 'left out',
  position: 'copied',
  counts: 'copied',
  lostTime: 'copied',
  session: 'kept',
};

const rulesBySideKind = byByte(sideKinds, sideRules);
const rulesByFirstByte = byByte(GROUP_RECORD, groupRules);

/** Throws CorruptRecord for a key of no known kind. */
export function fateOf(record: RecordSpan, division: Division): Fate {
  const { bytes, start, valueStart } = record;
  if (bytes[start] === MACHINE_RECORD) return division.heirOf(bytes, start + 1, valueStart);
  const rule = ruleOf(record.key);
  if (rule === undefined) throw new CorruptRecord(`group ${division.parent} has a record of no known kind`);
  if (typeof rule === 'function') return division.heirOf(rule(record.key.subarray(SIDE_PREFIX_BYTES)));
  return rule === 'kept' ? division.parent : rule;
}

/** Whether every heir gets the record with this key. */
export function isCommonToHeirs(key: Uint8Array): boolean {
  return ruleOf(key) === 'copied';
}

function ruleOf(key: Uint8Array): Rule | undefined {
  if (key[0] !== SIDE_RECORD) return rulesByFirstByte.get(key[0]);
  // The restore marker is the only side record without a kind.
  return key.length === 1 ? 'copied' : rulesBySideKind.get(key[1]);
}

/**
 * The name of the _tally_ that counts the record, if there is one. A table that stores the number of its records gets
 * each heir's number from a tally, so that the cut need not read them.
 */
export function tallyOf({ bytes, start, valueStart }: RecordSpan): string | undefined {
  if (bytes[start] !== SIDE_RECORD || valueStart - start < SIDE_PREFIX_BYTES) return undefined;
  if (bytes[start + 1] === sideKinds.timer) return TIMERS_TALLY;
  if (bytes[start + 1] !== sideKinds.indexRecord) return undefined;
  return tallyOfIndexRecord(bytes.subarray(start + SIDE_PREFIX_BYTES, valueStart));
}

function byByte<Name extends string>(
  bytes: Record<Name, number>,
  rules: Record<Name, Rule>,
): ReadonlyMap<number | undefined, Rule> {
  return new Map((Object.keys(bytes) as Name[]).map((name) => [bytes[name], rules[name]]));
}
