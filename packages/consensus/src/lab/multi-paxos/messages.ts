/**
 * The messages of Multi-Paxos between the members of one group. This file defines those of phase 1. Phase 2 uses the
 * messages that it shares with Raft, with ballots as terms: `append` asks to accept, `appended` confirms that, and
 * `outdated` reports a higher promise.
 */
import type { Reader, Writer } from '@kvorum/common';
import { DecodeError, readKind } from '@kvorum/common';
import type { Entry } from '../../entry.ts';
import { readEntries, writeEntries } from '../../entry.ts';
import type { TermLogMessage } from '../term-log/messages.ts';
import { readTermLogMessage, termLogKinds, writeTermLogMessage } from '../term-log/messages.ts';
import type { TermRun } from '../term-log/terms.ts';
import { readTermRuns, TERM_MAX, writeTermRuns } from '../term-log/terms.ts';

export type PhaseOneMessage =
  /**
   * Phase 1a for all positions at once, sent after the sender's own promise is on disk. Asks for the accepted entries
   * from `from` on.
   */
  | { readonly type: 'prepare'; readonly term: number; readonly from: number }
  /**
   * Phase 1b, sent after the promise is on disk. The sender accepts nothing in a lower ballot any more, and reports
   * what it has accepted.
   */
  | {
      readonly type: 'promise';
      readonly term: number;
      /** The position of the first entry. It is later than requested if the sender has compacted its log. */
      readonly from: number;
      /** As many entries as fit into a message. The candidate must ask for the rest. */
      readonly entries: readonly Entry[];
      readonly compactedIndex: number;
      readonly logLength: number;
      /** The ballot in which each entry was created, and the ballot in which it was last accepted. */
      readonly logTerms: readonly TermRun[];
      readonly accepted: readonly TermRun[];
    };

export type MultiPaxosMessage = PhaseOneMessage | TermLogMessage;
export type PhaseOneMessageOf<T extends PhaseOneMessage['type']> = Extract<PhaseOneMessage, { type: T }>;

const messageKinds = ['prepare', 'promise', ...termLogKinds] as const;

export function writeMultiPaxosMessage(writer: Writer, message: MultiPaxosMessage): void {
  writer.u8(messageKinds.indexOf(message.type)).uint(message.term, TERM_MAX);
  switch (message.type) {
    case 'prepare':
      writer.uint(message.from);
      return;
    case 'promise':
      writer.uint(message.from).uint(message.compactedIndex).uint(message.logLength);
      writeTermRuns(writer, message.logTerms);
      writeTermRuns(writer, message.accepted);
      writeEntries(writer, message.entries);
      return;
    default:
      writeTermLogMessage(writer, message);
  }
}

/** Throws a DecodeError when the bytes are not a message. */
export function readMultiPaxosMessage(reader: Reader): MultiPaxosMessage {
  const type = readKind(reader, messageKinds);
  const term = reader.uint(TERM_MAX);
  switch (type) {
    case 'prepare':
      return { type, term, from: reader.uint() };
    case 'promise':
      return readPromise(reader, term);
    default:
      return readTermLogMessage(reader, type, term);
  }
}

function readPromise(reader: Reader, term: number): MultiPaxosMessage {
  const [from, compactedIndex, logLength] = [reader.uint(), reader.uint(), reader.uint()];
  const [logTerms, accepted, entries] = [readTermRuns(reader), readTermRuns(reader, true), readEntries(reader)];
  const isWithin = entries.length === 0 || (from >= compactedIndex && from + entries.length <= logLength);
  if (!isWithin) throw new DecodeError('a promise with entries that are not in its log');
  if ((logTerms.at(-1)?.term ?? 0) > term || (accepted[0]?.term ?? 0) > term) {
    throw new DecodeError('a promise with entries of a higher ballot');
  }
  return { type: 'promise', term, from, compactedIndex, logLength, logTerms, accepted, entries };
}
