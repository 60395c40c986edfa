/**
 * Names and call forms of release 0.0, translated to current code. See docs/reference/compatibility.md.
 *
 * The package exports the subclasses below under the names of their base classes. They add no state and no protocol
 * rule: they accept the earlier argument shapes and add the earlier field names to results.
 */
import type { NodeId } from '@kvorum/common';
import type { Entry } from './entry.ts';
import type { FailureDetectorOptions } from './failure-detector.ts';
import { FailureDetector as BaseFailureDetector } from './failure-detector.ts';
import type { LogEvent, Persist, Term } from './replicated-log.ts';
import { formatTerm } from './replicated-log.ts';
import type { Ballot } from './sequence-paxos/ballot.ts';
import { LeaderElection as BaseLeaderElection } from './sequence-paxos/leader-election.ts';
import { readMessage as read, writeMessage as write } from './sequence-paxos/messages.ts';
import type { SequencePaxosOptions } from './sequence-paxos/sequence-paxos.ts';
import { SequencePaxos as BaseSequencePaxos } from './sequence-paxos/sequence-paxos.ts';
import type {
  GroupHeartbeat,
  HardState,
  SequencePaxosEffects,
  SequencePaxosInput,
  SequencePaxosTypes,
} from './sequence-paxos/types.ts';

/** @deprecated Use `formatTerm`. */
export const formatBallot: (ballot: Ballot) => string = formatTerm;

/** @deprecated Use `sequencePaxosCodec.writeMessage`. */
export const writeMessage = write;

/** @deprecated Use `sequencePaxosCodec.readMessage`. */
export const readMessage = read;

/** @deprecated Use `RecoveredLog<HardState>`. */
export interface Recovered extends HardState {
  readonly compactedIndex: number;
  readonly entries: readonly Entry[];
}

type AnyHeartbeat = GroupHeartbeat | Omit<Required<GroupHeartbeat>, 'leaderBallot'>;

type AnyInput =
  | SequencePaxosInput
  | { readonly type: 'round'; readonly replies: ReadonlyMap<NodeId, AnyHeartbeat>; readonly stalled?: boolean }
  | { readonly type: 'news'; readonly heartbeat: AnyHeartbeat }
  | { readonly type: 'snapshot-installed'; readonly index: number; readonly ballot: Ballot };

type WithBallot<Event> = Event extends { readonly term: Term } ? Event & { readonly ballot: Ballot } : Event;

interface AliasedEffects extends SequencePaxosEffects {
  readonly persist:
    | (Persist<SequencePaxosTypes> & {
        readonly hardState: (HardState & { readonly compactedIndex: number }) | undefined;
      })
    | undefined;
  readonly events: readonly WithBallot<LogEvent>[];
}

/** One replica of a log that is replicated by Sequence Paxos with ballot leader election. */
export class SequencePaxos extends BaseSequencePaxos {
  constructor(
    options: SequencePaxosOptions | (Omit<SequencePaxosOptions, 'recovered'> & { readonly recovered?: Recovered }),
  ) {
    super({ ...options, recovered: toRecoveredLog(options.recovered) });
  }

  /** @deprecated Use `leaderBallot`. */
  get leader(): Ballot {
    return this.leaderBallot;
  }

  override heartbeat(): Required<GroupHeartbeat> {
    return Object.assign(super.heartbeat(), { leader: this.leaderBallot });
  }

  override step(inputs: readonly AnyInput[]): AliasedEffects {
    const effects = super.step(inputs.map(toInput));
    // The effects are new objects of this step; extending them in place avoids copies on the write path.
    const hardState = effects.persist?.hardState;
    if (hardState !== undefined) Object.assign(hardState, { compactedIndex: this.compactedIndex });
    for (const event of effects.events) if ('term' in event) Object.assign(event, { ballot: event.term });
    return effects as AliasedEffects;
  }
}

/** @deprecated Use `SequencePaxos`, which runs the election itself. */
export class LeaderElection extends BaseLeaderElection {
  get leader(): Ballot {
    return this.leaderBallot;
  }

  override onNews(heartbeat: AnyHeartbeat): void {
    super.onNews(toHeartbeat(heartbeat));
  }

  onRound(replies: ReadonlyMap<NodeId, AnyHeartbeat>, stalled = false): void {
    this.onHeartbeatRound(toReplies(replies), stalled);
  }
}

/**
 * Suspects peers that miss heartbeat rounds. Omitting `timeoutMs` or `nowMs` is deprecated: the timeout is then one
 * round, and round trips are not measured.
 */
export class FailureDetector extends BaseFailureDetector {
  constructor(peers: readonly NodeId[], options: FailureDetectorOptions | Omit<FailureDetectorOptions, 'timeoutMs'>) {
    super(peers, { timeoutMs: options.delayMs, ...options });
  }

  override startRound(nowMs = 0): ReturnType<BaseFailureDetector['startRound']> {
    return super.startRound(nowMs);
  }

  override onReply(from: NodeId, round: number, nowMs = 0): boolean {
    return super.onReply(from, round, nowMs);
  }
}

function toRecoveredLog(recovered: Recovered | SequencePaxosOptions['recovered']): SequencePaxosOptions['recovered'] {
  if (recovered === undefined || 'hardState' in recovered) return recovered;
  const { compactedIndex, entries, ...hardState } = recovered;
  return { hardState, compactedIndex, entries };
}

function toInput(input: AnyInput): SequencePaxosInput {
  switch (input.type) {
    case 'round':
      return { ...input, type: 'heartbeat-round', replies: toReplies(input.replies) };
    case 'news':
      return { type: 'heartbeat-news', from: input.heartbeat.ballot.node, heartbeat: toHeartbeat(input.heartbeat) };
    case 'snapshot-installed':
      return 'proof' in input ? input : { type: input.type, index: input.index, proof: input.ballot };
    default:
      return input;
  }
}

function toReplies(replies: ReadonlyMap<NodeId, AnyHeartbeat>): Map<NodeId, GroupHeartbeat> {
  return new Map([...replies].map(([from, heartbeat]) => [from, toHeartbeat(heartbeat)]));
}

/** `leader` takes precedence, because a caller that edits a heartbeat by that name leaves `leaderBallot` stale. */
function toHeartbeat(heartbeat: AnyHeartbeat): GroupHeartbeat {
  return { ...heartbeat, leaderBallot: heartbeat.leader ?? (heartbeat as GroupHeartbeat).leaderBallot };
}
