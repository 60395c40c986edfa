/**
 * Sequence Paxos as a `ReplicationProtocol`: the production protocol. The alternatives are wired in lab/protocols.ts.
 */
import type { GroupId } from '@kvorum/common';
import { allOperationTypes, METADATA_PROTOCOL } from '@kvorum/common';
import type { ChainTypes, LogTypes } from '@kvorum/consensus';
import { chainCodec, ConfigurationChain, sameBallot, ZERO_BALLOT } from '@kvorum/consensus';
import type { StoredLog } from '../storage/storage-ports.ts';
import type { HostedReplica } from './hosted-replica.ts';
import type { LogProtocol } from './log-protocol.ts';
import { readHardState } from './log-protocol.ts';
import { LogReplica } from './log-replica.ts';
import type { ReplicationProtocol, Traits } from './replication-protocol.ts';

const logTraits: Traits = {
  operations: allOperationTypes,
  order: 'log',
  leader: 'one',
  sessions: true,
  levels: ['linearizable', 'bounded', 'sequential', 'causal', 'session', 'eventual'],
};

/** Adapts a replicated log by putting the state machine and sessions on top of it. */
export function logProtocol<T extends LogTypes>(protocol: LogProtocol<T>): ReplicationProtocol<HostedReplica> {
  const { name, hasLearners = false } = protocol;
  return { name, hasLearners, traits: logTraits, open: (seat) => new LogReplica(protocol, seat) };
}

const chain: LogProtocol<ChainTypes> = {
  name: METADATA_PROTOCOL,
  format: 1,
  codec: chainCodec,
  hasLearners: true,
  leaderIndexIn: ({ ballot, leadingDecidedIndex }, { logLength, reconfiguration }) => {
    if (leadingDecidedIndex > 0) return leadingDecidedIndex;
    // A leader in its prepare phase reports 0 too. Its log is empty only if it has synchronized this replica with an
    // empty one.
    return logLength === 0 && sameBallot(reconfiguration?.acceptedBallot ?? ZERO_BALLOT, ballot) ? 0 : undefined;
  },
  create: (options) => new ConfigurationChain(options),
};

export const sequencePaxos = logProtocol(chain);

/** The number of the configuration that a stored log of Sequence Paxos is in. */
export function storedConfiguration(group: GroupId, log: StoredLog): number {
  return storedHardState(group, log)?.configuration?.number ?? 0;
}

/** Decodes the hard state of a stored log of Sequence Paxos. Throws CorruptRecord or UnknownFormat. */
export function storedHardState(group: GroupId, { hardState }: StoredLog): ChainTypes['hardState'] | undefined {
  return hardState && readHardState(chain, hardState, `the log of group ${group}`);
}
