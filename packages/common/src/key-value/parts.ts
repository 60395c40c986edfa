/**
 * The commands of a large transaction. A client's request names the transaction as its reservation. The server's
 * large-coordination.ts has the rules.
 */
import type { Problem } from '../errors/problem.ts';
import type { GroupId } from '../ids.ts';
import { TRANSACTION_PARTS_MAX } from '../settings/limits.ts';
import type { CommandDefinitions, Target } from './definitions.ts';
import { badRequest, keylessProblem, keyValueProblem } from './definitions.ts';
import type { Version } from '../keys/records.ts';
import type { Steps } from './transactions.ts';
import { groupsOfSteps, readSteps, skipSteps, stepsDefinition } from './transactions.ts';
import type { IntentId } from './two-phase.ts';
import { ITEM_BYTES, readDataGroup, TIME_MS_MAX } from './two-phase.ts';

/** The home of all large transactions. @internal */
export const PARTS_HOME: GroupId = 1;

/** Prepares some steps of one group. Number 0 has none, and asks whether the transaction may start. @internal */
export interface PartCommand extends Steps {
  readonly type: 'part';
  readonly number: number;
}

/**
 * Commits the transaction if `count` parts have succeeded. A count of 0 aborts it. `key` is any of its keys. @internal
 */
export interface EndPartsCommand {
  readonly type: 'end-parts';
  readonly key: Uint8Array;
  readonly count: number;
}

/** Commits the intents. It takes the place of `end-parts` in the client's session. @internal */
export interface DecidePartsCommand {
  readonly type: 'decide-parts';
  readonly key: Uint8Array;
  readonly base: Version;
  /** The earliest time that the transaction may have in the history. */
  readonly timeMs: number;
  readonly intents: readonly IntentId[];
}

/** @internal */
export type PartsCommand = PartCommand | EndPartsCommand | DecidePartsCommand;

const feature = {
  displayName: 'a transaction of this size',
  metricLabel: 'atomic',
  isGroupAddressed: true,
} as const;

export const partsCommands: CommandDefinitions<PartsCommand> = {
  part: {
    ...stepsDefinition,
    ...feature,
    tag: 26,
    write: (writer, command) => stepsDefinition.write(writer.uint(command.number), command),
    read: (reader, key) => ({ type: 'part', key, number: reader.uint(), ...readSteps(reader) }),
    skip: (reader) => {
      reader.uint();
      return skipSteps(reader);
    },
    targetProblem: (command, target) =>
      groupsOfSteps(target.layout, command).size > 1 ? badRequest('a part spans several groups') : homeProblem(target),
  },
  'end-parts': {
    ...feature,
    tag: 27,
    scope: 'key',
    hasPriority: true,
    write: (writer, { count }) => void writer.uint(count),
    read: (reader, key) => ({ type: 'end-parts', key, count: reader.uint() }),
    payloadBytes: () => 0,
    problem: ({ key }, limits) => keyValueProblem(key, 0, limits),
    targetProblem: (_, target) => homeProblem(target),
    grows: () => false,
  },
  'decide-parts': {
    ...feature,
    tag: 28,
    scope: 'group',
    isInternal: true,
    hasPriority: true,
    write: (writer, { base, timeMs, intents }) =>
      void writer
        .uint(base)
        .uint(timeMs)
        .list(intents, (w, { group, revision }) => void w.uint(group).uint(revision)),
    read: (reader, key) => ({
      type: 'decide-parts',
      key,
      base: reader.uint(),
      timeMs: reader.uint(TIME_MS_MAX),
      intents: reader.list(TRANSACTION_PARTS_MAX, (r) => ({ group: readDataGroup(r), revision: r.uint() })),
    }),
    payloadBytes: ({ intents }) => ITEM_BYTES * intents.length,
    problem: keylessProblem,
    grows: () => false,
  },
};

function homeProblem({ group }: Target): Problem | undefined {
  return group === PARTS_HOME ? undefined : badRequest(`the home of a large transaction is group ${PARTS_HOME}`);
}
