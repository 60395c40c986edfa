/**
 * A test cluster that records every step of its replicas as text. The replicas are those of a server: Sequence Paxos
 * with its election, in a chain of configurations. `LogCluster` checks its invariants after each step.
 */
import type { NodeId } from '@kvorum/common';
import type { ChainTypes } from '../../src/reconfiguration/chain-messages.ts';
import { chainCodec } from '../../src/reconfiguration/chain-messages.ts';
import type { ChainOptions } from '../../src/reconfiguration/configuration-chain.ts';
import { ConfigurationChain } from '../../src/reconfiguration/configuration-chain.ts';
import type { Effects, Input } from '../../src/replicated-log.ts';
import { ZERO_BALLOT } from '../../src/sequence-paxos/ballot.ts';
import type { Subject } from '../log-cluster.ts';
import { LogCluster } from '../log-cluster.ts';
import { effectLines, inputText, stateLines } from './step-text.ts';

class RecordedReplica extends ConfigurationChain {
  readonly #name: string;
  readonly #output: string[];

  constructor(options: ChainOptions, output: string[]) {
    super(options);
    this.#name = `n${options.self}`;
    this.#output = output;
  }

  /** Records the step, unless it is a heartbeat round or a completed write that changes nothing. */
  override step(inputs: readonly Input<ChainTypes>[]): Effects<ChainTypes> {
    const before = stateLines(this);
    const effects = super.step(inputs);
    const changes = stateLines(this).filter((line) => !before.includes(line));
    const results = [...effectLines(effects), ...changes];
    const isRoutine = inputs.every(({ type }) => type === 'heartbeat-round' || type === 'persisted');
    if (isRoutine && results.length === 0) return effects;
    const cause = inputs.length === 0 ? 'takes a step' : inputs.map(inputText).join(' and ');
    this.#output.push(`${this.#name} ${cause}`, ...results.map((line) => `  ${line}`));
    return effects;
  }
}

export class RecordedCluster extends LogCluster<ChainTypes, ConfigurationChain> {
  /**
   * `spares` are nodes outside the first configuration. The checks count their disks too, so a decided entry must be on
   * a majority of all nodes. The recorded lines are appended to `output`.
   */
  constructor(members: readonly NodeId[], spares: readonly NodeId[], output: string[]) {
    const subject: Subject<ChainTypes, ConfigurationChain> = {
      codec: chainCodec,
      blank: { promisedBallot: ZERO_BALLOT, acceptedBallot: ZERO_BALLOT, decidedIndex: 0 },
      create: ({ self, limits, recovered }) =>
        new RecordedReplica({ self, members, established: 0, limits, recovered, learnerRun: undefined }, output),
      messageText: ({ type }) => type,
      isPart: () => false,
    };
    super(subject, [...members, ...spares], { record: false });
  }

  override campaign(): void {
    throw new Error('a transcript elects its leaders with heartbeat rounds');
  }

  /** Does nothing: the checks of the decided entries cover the invariants of Sequence Paxos. */
  protected override checkReplica(): void {}
}
