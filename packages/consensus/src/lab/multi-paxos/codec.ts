/** The wire and disk encoding of Multi-Paxos. */
import type { LogCodec } from '../../replicated-log.ts';
import { termLogCodec } from '../term-log/codec.ts';
import { readTermRuns, TERM_MAX, writeTermRuns } from '../term-log/terms.ts';
import { readMultiPaxosMessage, writeMultiPaxosMessage } from './messages.ts';
import type { MultiPaxosTypes } from './types.ts';

export const multiPaxosCodec: LogCodec<MultiPaxosTypes> = {
  ...termLogCodec,
  writeMessage: writeMultiPaxosMessage,
  readMessage: readMultiPaxosMessage,
  entriesIn: (message) => ('entries' in message ? message.entries : []),
  writeHardState(writer, { term, logTerms, accepted, decidedIndex }) {
    writer.uint(term, TERM_MAX).uint(decidedIndex);
    writeTermRuns(writer, logTerms);
    writeTermRuns(writer, accepted);
  },
  readHardState: (reader) => ({
    term: reader.uint(TERM_MAX),
    decidedIndex: reader.uint(),
    logTerms: readTermRuns(reader),
    accepted: readTermRuns(reader, true),
  }),
};
