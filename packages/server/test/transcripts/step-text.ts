/**
 * Formats the commands, results and state of two-phase commit for a transcript. Stateless.
 *
 * `a=1@5` is a key with its value and version, `a@5` is a check of that version, and `2.7` is the intent that partition
 * 2 has stored at its revision 7.
 */
import type { Command, CommandOutcome, Layout, Versioned } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, groupOfKey } from '@kvorum/common';
import type { Fates, IntentId, Steps, TransactionOutcome } from '@kvorum/common/internal';
import type { GroupState } from '../../src/core/state/group-state.ts';

export function commandText(command: Command): string {
  switch (command.type) {
    case 'atomic':
    case 'distributed':
      return `${command.type} ${stepsText(command)}`;
    case 'prepare': {
      const waits = command.ageMs === undefined ? '' : ' (may wait)';
      return `prepare${waits} home=${command.home} base=${command.base} ${stepsText(command)}`;
    }
    case 'decide': {
      const { outcome, intents } = command.others;
      return `decide base=${command.base} ${stepsText(command)} others=[${intents.map(intentText).join(' ')}: ${voteText(outcome)}]`;
    }
    case 'finish':
      return `finish ${fatesText(command)}`;
    case 'resolve':
      return `resolve ${command.intents.map(({ revision, base }) => `${command.group}.${revision} base=${base}`).join(', ')}`;
    case 'forget':
      return `forget ${command.revisions.map((revision) => `${command.group}.${revision}`).join(' ')}`;
    default:
      return command.type;
  }
}

/** Returns no line for the empty results of `finish` and `forget`. */
export function resultLines({ type }: Command, result: CommandOutcome): string[] {
  if (result.type === 'refused') return [`refuses it: ${result.code}`];
  if (type === 'prepare') return [`votes ${voteText(result.outcome)}`];
  if (type === 'resolve') return [`answers ${fatesText(result)}`];
  return result.type === 'verdict' ? [`decides: ${result.outcome.type}`] : [];
}

/** Returns one line for each of the partition's `keys`, intents and commit records, and for its watermark. */
export function stateLines(state: GroupState, keys: readonly string[], layout: Layout): string[] {
  const { group } = state;
  const { intents, decisions } = state.coordination.tables;
  return [
    ...keys
      .filter((key) => groupOfKey(layout, encodeUtf8(key)) === group)
      .map((key) => valueText(key, state.query({ type: 'get', key: encodeUtf8(key) }).found)),
    ...Array.from(intents.all, ({ revision }) => `intent ${intentText({ group, revision })}`),
    ...Array.from(decisions.commits, (record) => `the commit record of ${intentText(record)}`),
    ...(decisions.watermark === 0 ? [] : [`watermark ${decisions.watermark}`]),
  ];
}

export function valueText(key: string, found: Versioned | undefined): string {
  return found === undefined ? `${key}=(absent)` : `${key}=${decodeUtf8(found.value)}@${found.version}`;
}

function stepsText({ checks, operations }: Steps): string {
  const checked = checks.map(({ key, version }) => `${decodeUtf8(key)}@${version}`);
  const written = operations.map(({ key, value }) => `${decodeUtf8(key)}=${decodeUtf8(value)}`);
  return `checks=[${checked.join(' ')}] writes=[${written.join(' ')}]`;
}

function voteText({ type }: TransactionOutcome): string {
  return type === 'committed' ? 'yes' : 'no';
}

function fatesText({ commit, abort }: Fates): string {
  const fates = Object.entries({ commit, abort }).filter(([, revisions]) => revisions.length > 0);
  return fates.map(([fate, revisions]) => `${fate}=[${revisions.join(' ')}]`).join(' ');
}

function intentText({ group, revision }: IntentId): string {
  return `${group}.${revision}`;
}
