/**
 * Sequence Paxos as a `ReplicationProtocol`: the production protocol. The alternatives are wired in lab/protocols.ts.
 */
import { METADATA_PROTOCOL } from '@kvorum/common';
import type { LogTypes, SequencePaxosTypes } from '@kvorum/consensus';
import { SequencePaxos, sequencePaxosCodec } from '@kvorum/consensus';
import type { LogProtocol } from './log-protocol.ts';
import { LogReplica, logTraits } from './log-replica.ts';
import type { ReplicationProtocol } from './replication-protocol.ts';

/** Adapts a replicated log by putting the state machine and sessions on top of it. */
export function logProtocol<T extends LogTypes>(protocol: LogProtocol<T>): ReplicationProtocol {
  const { name, hasLearners = false } = protocol;
  return { name, hasLearners, traits: logTraits, open: (seat) => new LogReplica(protocol, seat) };
}

export const sequencePaxos = logProtocol<SequencePaxosTypes>({
  name: METADATA_PROTOCOL,
  format: 1,
  codec: sequencePaxosCodec,
  hasLearners: true,
  create: (options) => new SequencePaxos(options),
});
