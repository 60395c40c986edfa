/** Raft's election messages between the members of one group. The replication messages are in term-log/messages.ts. */
import type { Reader, Writer } from '@kvorum/common';
import { readKind } from '@kvorum/common';
import type { TermLogMessage } from '../term-log/messages.ts';
import { readTermLogMessage, termLogKinds, writeTermLogMessage } from '../term-log/messages.ts';
import { TERM_MAX } from '../term-log/terms.ts';

export type RaftElectionMessage =
  /**
   * Asks whether the receiver would vote for the sender in `term`, the sender's next term. It changes no state at the
   * receiver (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 9.6).
   */
  | { readonly type: 'ask-pre-vote'; readonly term: number; readonly lastTerm: number; readonly logLength: number }
  /** Grants a pre-vote for `term`, which has not begun yet. The only other answer is `outdated`. */
  | { readonly type: 'pre-vote'; readonly term: number }
  /** Candidate to member, after its own vote is on disk. */
  | { readonly type: 'ask-vote'; readonly term: number; readonly lastTerm: number; readonly logLength: number }
  /** Member to candidate, after the vote is on disk: it votes for nobody else in this term. */
  | { readonly type: 'vote'; readonly term: number };

export type RaftMessage = RaftElectionMessage | TermLogMessage;

export type RaftMessageOf<T extends RaftMessage['type']> = Extract<RaftMessage, { type: T }>;

const messageKinds = ['ask-pre-vote', 'pre-vote', 'ask-vote', 'vote', ...termLogKinds] as const;

export function writeRaftMessage(writer: Writer, message: RaftMessage): void {
  writer.u8(messageKinds.indexOf(message.type)).uint(message.term, TERM_MAX);
  switch (message.type) {
    case 'pre-vote':
    case 'vote':
      return;
    case 'ask-pre-vote':
    case 'ask-vote':
      writer.uint(message.lastTerm, TERM_MAX).uint(message.logLength);
      return;
    default:
      writeTermLogMessage(writer, message);
  }
}

/** Throws a DecodeError when the bytes are not a message. */
export function readRaftMessage(reader: Reader): RaftMessage {
  const type = readKind(reader, messageKinds);
  const term = reader.uint(TERM_MAX);
  switch (type) {
    case 'pre-vote':
    case 'vote':
      return { type, term };
    case 'ask-pre-vote':
    case 'ask-vote':
      return { type, term, lastTerm: reader.uint(TERM_MAX), logLength: reader.uint() };
    default:
      return readTermLogMessage(reader, type, term);
  }
}
