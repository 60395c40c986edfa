/** Finds the elections in the recorded messages: one for each ballot that a node prepared. */
import type { Leadership, Part, Recording, RecordedMessage } from './recording.ts';

export interface Election {
  readonly group: number;
  readonly ballot: string;
  /** The candidate. */
  readonly process: number;
  /** Whether the group had a leader before. */
  readonly isChange: boolean;
  /** True for an election by votes in a term, as in Raft. False for one by promises. */
  readonly isVote: boolean;
  /** When the first prepare was sent. */
  readonly preparedUs: number;
  /**
   * When the candidate became leader, with the promises and accepted entries of a majority. Undefined if it never did.
   */
  readonly ledUs: number | undefined;
  /** When the first accept-sync was sent. */
  readonly synchronizedUs: number | undefined;
  /**
   * One item per member: the promises that arrived until the candidate led, and the accept-syncs that were sent until
   * its first decision.
   */
  readonly promises: readonly Exchange[];
  readonly accepts: readonly Exchange[];
  /** When the new leader learned its first decision. */
  readonly decidedUs: number | undefined;
  readonly decidedIndex: number | undefined;
  /** When a node last learned a decision before the new leader took over. */
  readonly decidedBeforeUs: number | undefined;
}

/** The log entries that a member sends with its promise, or receives with an accept-sync. */
export interface Exchange {
  readonly atUs: number;
  readonly member: number;
  readonly entries: Part['entries'];
}

/** A pre-vote round: a node asks who would vote for it, before it starts an election. */
export interface Canvass {
  readonly group: number;
  readonly process: number;
  readonly atUs: number;
  /** The members that the request reached, and those of them that granted a pre-vote. */
  readonly asked: readonly number[];
  readonly willing: readonly number[];
}

const NONE = [Infinity, -Infinity] as const;

interface Prepared {
  readonly group: number;
  readonly ballot: string;
  readonly process: number;
  readonly isVote: boolean;
  readonly preparedUs: number;
  readonly promises: Exchange[];
  readonly accepts: Exchange[];
}

/** The elections, ordered by the time of their first prepare. */
export function electionsOf(recording: Recording): Election[] {
  const led = recording.leaderships.filter(({ leading }) => leading);
  return preparedBallots(recording.messages).map((prepared) => {
    const { group, ballot, process, isVote, preparedUs } = prepared;
    const leadership = led.find((one) => one.group === group && one.ballot === ballot && one.process === process);
    const decisions = decisionsAround(recording, leadership);
    return {
      group,
      ballot,
      process,
      isVote,
      isChange: led.some((one) => one.group === group && one.atUs < (leadership?.atUs ?? preparedUs)),
      preparedUs,
      ledUs: leadership?.atUs,
      synchronizedUs: prepared.accepts[0]?.atUs,
      promises: byMember(prepared.promises, leadership?.atUs),
      accepts: byMember(prepared.accepts, decisions.decidedUs),
      ...decisions,
    };
  });
}

function preparedBallots(messages: readonly RecordedMessage[]): Prepared[] {
  const ballots = new Map<string, Prepared>();
  for (const { sentUs, arrivedUs, from, to, fate, parts } of messages) {
    for (const { kind, group, ballot, entries } of parts) {
      if (ballot === undefined) continue;
      if (kind === 'prepare' || kind === 'ask-vote') {
        const name = `${group} ${ballot} ${from}`;
        if (ballots.has(name)) continue;
        const isVote = kind === 'ask-vote';
        ballots.set(name, { group, ballot, process: from, isVote, preparedUs: sentUs, promises: [], accepts: [] });
      } else if ((kind === 'promise' || kind === 'vote') && fate === 'delivered') {
        ballots.get(`${group} ${ballot} ${to}`)?.promises.push({ atUs: arrivedUs, member: from, entries });
      } else if (kind === 'accept-sync') {
        ballots.get(`${group} ${ballot} ${from}`)?.accepts.push({ atUs: sentUs, member: to, entries });
      }
    }
  }
  return [...ballots.values()];
}

/** The pre-vote rounds, in time order. */
export function canvassesOf({ messages }: Recording): Canvass[] {
  const canvasses: (Canvass & { readonly asked: number[]; readonly willing: number[] })[] = [];
  const lastOf = (process: number, group: number) =>
    canvasses.findLast((one) => one.process === process && one.group === group);
  for (const { sentUs, from, to, fate, parts } of messages) {
    for (const { kind, group } of parts) {
      if (kind === 'ask-pre-vote') {
        let canvass = lastOf(from, group);
        if (canvass?.atUs !== sentUs) {
          canvass = { group, process: from, atUs: sentUs, asked: [], willing: [] };
          canvasses.push(canvass);
        }
        if (fate === 'delivered') canvass.asked.push(to);
      } else if (kind === 'pre-vote' && fate === 'delivered') lastOf(to, group)?.willing.push(from);
    }
  }
  return canvasses;
}

/** Merges each member's exchanges up to `untilUs` into one, because a long log suffix takes several messages. */
function byMember(exchanges: readonly Exchange[], untilUs = Infinity): Exchange[] {
  const members = new Map<number, Exchange>();
  for (const exchange of exchanges) {
    if (exchange.atUs > untilUs) continue;
    const known = members.get(exchange.member) ?? exchange;
    const [[from, end], [moreFrom, moreEnd]] = [known.entries ?? NONE, exchange.entries ?? NONE];
    const span = [Math.min(from, moreFrom), Math.max(end, moreEnd)] as const;
    members.set(exchange.member, { ...known, entries: span[0] < span[1] ? span : undefined });
  }
  return [...members.values()];
}

function decisionsAround(
  { decisions, leaderships }: Recording,
  leadership: Leadership | undefined,
): Pick<Election, 'decidedUs' | 'decidedIndex' | 'decidedBeforeUs'> {
  const nothing = { decidedUs: undefined, decidedIndex: undefined, decidedBeforeUs: undefined };
  if (leadership === undefined) return nothing;
  const { group, process, atUs } = leadership;
  const end = leaderships.find(
    (one) => !one.leading && one.group === group && one.process === process && one.atUs > atUs,
  );
  const untilUs = end?.atUs ?? Infinity;
  // A leader may learn old decisions from the promises, so only an index above all that were known before counts as
  // new.
  const known = decisions.filter((one) => one.group === group && one.atUs < atUs);
  const highest = known.reduce((most, { index }) => Math.max(most, index), 0);
  const first = decisions.find(
    (one) =>
      one.group === group && one.process === process && one.index > highest && one.atUs >= atUs && one.atUs <= untilUs,
  );
  if (first === undefined) return nothing;
  return { decidedUs: first.atUs, decidedIndex: first.index, decidedBeforeUs: known.at(-1)?.atUs };
}
