/** The encoding of heartbeats and snapshot proofs, which Raft and Multi-Paxos share. */
import type { LogCodec } from '../../replicated-log.ts';
import { readTermRuns, TERM_MAX, writeTermRuns } from './terms.ts';
import type { TermHardState, TermLogTypes } from './types.ts';

type Shared = 'writeHeartbeat' | 'readHeartbeat' | 'writeProof' | 'readProof';

export const termLogCodec: Pick<LogCodec<TermLogTypes<unknown, TermHardState>>, Shared> = {
  writeHeartbeat(writer, { term, leading, decidedIndex }) {
    writer.uint(term, TERM_MAX).bool(leading).uint(decidedIndex);
  },
  readHeartbeat: (reader) => ({ term: reader.uint(TERM_MAX), leading: reader.bool(), decidedIndex: reader.uint() }),
  writeProof: writeTermRuns,
  readProof: readTermRuns,
};
