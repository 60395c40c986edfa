/** The wire and disk encoding of Raft. */
import type { LogCodec } from '../../replicated-log.ts';
import { readRaftMessage, writeRaftMessage } from './messages.ts';
import { readTermRuns, TERM_MAX, writeTermRuns } from '../term-log/terms.ts';
import { termLogCodec } from '../term-log/codec.ts';
import type { RaftTypes } from './types.ts';

export const raftCodec: LogCodec<RaftTypes> = {
  writeMessage: writeRaftMessage,
  readMessage: readRaftMessage,
  entriesIn: (message) => ('entries' in message ? message.entries : []),
  writeHardState(writer, { term, votedFor, logTerms, decidedIndex }) {
    writer.uint(term, TERM_MAX).uint(votedFor).uint(decidedIndex);
    writeTermRuns(writer, logTerms);
  },
  readHardState: (reader) => ({
    term: reader.uint(TERM_MAX),
    votedFor: reader.uint(),
    decidedIndex: reader.uint(),
    logTerms: readTermRuns(reader),
  }),
  ...termLogCodec,
};
