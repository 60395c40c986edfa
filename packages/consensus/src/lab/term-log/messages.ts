/**
 * The messages by which the leader of a term replicates its log: who sends each, and what its receipt proves. Every one
 * carries a term; a member answers a request of an earlier term with `outdated`, so that no member is stuck in an old
 * term.
 *
 * Positions count entries from 0: `from` is where entries begin, and the term before it is what Raft's paper calls
 * prevLogTerm.
 */
import type { Reader, Writer } from '@kvorum/common';
import { DecodeError } from '@kvorum/common';
import type { Entry } from '../../entry.ts';
import { readEntries, writeEntries } from '../../entry.ts';
import { TERM_MAX } from './terms.ts';

export type TermLogMessage =
  /** Tells the sender of a message of an earlier term that this term exists. */
  | { readonly type: 'outdated'; readonly term: number }
  /** Leader to member: the entries that follow position `from` in the leader's log, all made in one term. */
  | {
      readonly type: 'append';
      readonly term: number;
      readonly from: number;
      readonly termBefore: number;
      readonly entriesTerm: number;
      readonly entries: readonly Entry[];
      readonly decidedIndex: number;
    }
  /** Member to leader, after the entries are on disk: its log matches the leader's up to `matchedIndex`. */
  | { readonly type: 'appended'; readonly term: number; readonly matchedIndex: number }
  /**
   * Member to leader: its log differs from the leader's before `from`, or is too short. The logs may match up to the
   * hint.
   */
  | {
      readonly type: 'unmatched';
      readonly term: number;
      readonly from: number;
      readonly hintIndex: number;
      readonly hintTerm: number;
    }
  /** Leader to member: the entries below `decidedIndex`, which the member has acknowledged, are decided. */
  | { readonly type: 'commit'; readonly term: number; readonly decidedIndex: number }
  /**
   * Leader to a member whose log ends before the leader's begins: offers a replica snapshot of at least `index`
   * entries.
   */
  | { readonly type: 'offer-snapshot'; readonly term: number; readonly index: number }
  /** Leader to member: asks it to confirm that the sender still leads. `round` is unique within the term. */
  | { readonly type: 'check-leader'; readonly term: number; readonly round: number }
  /** Member to leader: when it answered, it knew no later term. */
  | { readonly type: 'leader-checked'; readonly term: number; readonly round: number }
  /**
   * Leader to its successor: asks it to start an election now (Ongaro, 2014, section 3.10: TimeoutNow). Proves nothing.
   */
  | { readonly type: 'timeout-now'; readonly term: number };

export type TermMessageOf<T extends TermLogMessage['type']> = Extract<TermLogMessage, { type: T }>;

export const termLogKinds = [
  'outdated',
  'append',
  'appended',
  'unmatched',
  'commit',
  'offer-snapshot',
  'check-leader',
  'leader-checked',
  'timeout-now',
] as const satisfies readonly TermLogMessage['type'][];

/** Writes the fields that follow the message's kind and term. */
export function writeTermLogMessage(writer: Writer, message: TermLogMessage): void {
  switch (message.type) {
    case 'outdated':
    case 'timeout-now':
      return;
    case 'append':
      writer.uint(message.from).uint(message.termBefore, TERM_MAX).uint(message.entriesTerm, TERM_MAX);
      writer.uint(message.decidedIndex);
      writeEntries(writer, message.entries);
      return;
    case 'appended':
      writer.uint(message.matchedIndex);
      return;
    case 'unmatched':
      writer.uint(message.from).uint(message.hintIndex).uint(message.hintTerm, TERM_MAX);
      return;
    case 'commit':
      writer.uint(message.decidedIndex);
      return;
    case 'offer-snapshot':
      writer.uint(message.index);
      return;
    case 'check-leader':
    case 'leader-checked':
      writer.uint(message.round);
      return;
  }
}

/** Throws a DecodeError when the bytes are not such a message. */
export function readTermLogMessage(reader: Reader, type: TermLogMessage['type'], term: number): TermLogMessage {
  switch (type) {
    case 'outdated':
    case 'timeout-now':
      return { type, term };
    case 'append':
      return readAppend(reader, term);
    case 'appended':
      return { type, term, matchedIndex: reader.uint() };
    case 'unmatched':
      return { type, term, from: reader.uint(), hintIndex: reader.uint(), hintTerm: reader.uint(TERM_MAX) };
    case 'commit':
      return { type, term, decidedIndex: reader.uint() };
    case 'offer-snapshot':
      return { type, term, index: reader.uint() };
    case 'check-leader':
    case 'leader-checked':
      return { type, term, round: reader.uint() };
  }
}

function readAppend(reader: Reader, term: number): TermLogMessage {
  const from = reader.uint();
  const [termBefore, entriesTerm] = [reader.uint(TERM_MAX), reader.uint(TERM_MAX)];
  if (termBefore > entriesTerm || entriesTerm > term) throw new DecodeError('terms of an append that do not grow');
  const decidedIndex = reader.uint();
  return { type: 'append', term, from, termBefore, entriesTerm, decidedIndex, entries: readEntries(reader) };
}

export function isTermLogMessage<M extends { readonly type: string }>(
  message: M | TermLogMessage,
): message is TermLogMessage {
  return (termLogKinds as readonly string[]).includes(message.type);
}
