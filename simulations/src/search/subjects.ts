/**
 * The subjects of a search. Each is an endless supply of trials, in which its scenarios, stories or mutants take turns.
 */
import type { Outcome } from '../cli/task.ts';
import type { Scenario } from '../run/run.ts';
import { stories } from './stories.ts';
import type { ScenarioTrial, Trial } from './trial.ts';
import { CRASHES } from './trial.ts';

/** The share of trials that run twice, to check that they are deterministic. */
const REPEAT_PERCENT = 5;

export interface Subject {
  readonly name: string;
  next(): Trial;
  learn?(trial: Trial, outcome: Outcome): void;
}

export const SUBJECTS = {
  chaos: 'the scenarios with a random mix of faults',
  scripted: 'the other scenarios of the production protocol',
  lab: "the lab's protocols, and the litmus tests",
  'crash-points': 'every crash point of each story, in random order',
  mutants: 'the mutants that a simulation must catch, also those with a long search',
} as const;

export interface Catalogue {
  readonly scenarios: readonly Scenario[];
  readonly mutants: readonly string[];
}

/** The lab runs these scenarios on its other log protocols too. */
const LAB_SCENARIOS = ['chaos-3', 'chaos-5', 'chaos-coordination', 'chaos-transactions'];
const LAB_PROTOCOLS = ['raft', 'multi-paxos'];

/** A trial without its seed. */
type Member = Omit<ScenarioTrial, 'seed' | 'repeat'> | { readonly kind: 'litmus' | 'mutant'; readonly name: string };

/** `name` is one of `SUBJECTS`, or the name of a scenario. */
export function subjectNamed(name: string, catalogue: Catalogue, firstSeed: number): Subject {
  return name === 'crash-points' ? crashPoints(firstSeed) : inTurns(name, membersOf(name, catalogue), firstSeed);
}

function membersOf(subject: string, { scenarios, mutants }: Catalogue): Member[] {
  const usual = scenarios.filter(({ onDemand }) => onDemand !== true);
  const production = usual.filter(({ protocol }) => protocol === undefined);
  const memberOf = ({ name }: Scenario): Member => ({ kind: 'scenario', name });
  switch (subject) {
    case 'chaos':
      return production.filter(({ mixed }) => mixed === true).map(memberOf);
    case 'scripted':
      return production.filter(({ mixed }) => mixed !== true).map(memberOf);
    case 'lab': {
      const own = usual.filter(({ protocol }) => protocol !== undefined).map(memberOf);
      return [...own, ...onLabProtocols(production), { kind: 'litmus', name: 'litmus' }];
    }
    case 'mutants':
      return mutants.map((name) => ({ kind: 'mutant', name }));
    default:
      return [{ kind: 'scenario', name: subject }];
  }
}

function onLabProtocols(scenarios: readonly Scenario[]): Member[] {
  const chosen = scenarios.filter(({ name }) => LAB_SCENARIOS.includes(name));
  return LAB_PROTOCOLS.flatMap((protocol) => chosen.map(({ name }): Member => ({ kind: 'scenario', name, protocol })));
}

/** Each trial takes the next seed, which also selects the member. So short searches begin at different members. */
function inTurns(name: string, members: readonly Member[], firstSeed: number): Subject {
  let trials = 0;
  return {
    name,
    next() {
      const seed = firstSeed + trials;
      trials += 1;
      return { ...memberAt(members, seed), seed, repeat: trials % (100 / REPEAT_PERCENT) === 0 };
    },
  };
}

/** A story keeps its seed until every crash was tried. The first outcome of a seed tells how many crashes it has. */
function crashPoints(firstSeed: number): Subject {
  const cursors = [...stories.keys()].map((name) => ({ name, seed: firstSeed, crash: 0, crashes: Infinity }));
  let turn = 0;
  return {
    name: 'crash-points',
    next() {
      const cursor = memberAt(cursors, turn);
      turn += 1;
      if (cursor.crash >= cursor.crashes) Object.assign(cursor, { seed: cursor.seed + 1, crash: 0, crashes: Infinity });
      const { name, seed, crash } = cursor;
      cursor.crash += 1;
      return { kind: 'crash', name, seed, crash, repeat: false };
    },
    learn(trial, { counts }) {
      const cursor = cursors.find(({ name, seed }) => name === trial.name && seed === trial.seed);
      // If the first trial gives no count, the story fails with this seed even without a crash.
      if (cursor?.crashes === Infinity) cursor.crashes = counts[CRASHES] ?? 0;
    },
  };
}

function memberAt<T>(members: readonly T[], turn: number): T {
  const member = members[turn % members.length];
  if (member === undefined) throw new Error('a subject has no members');
  return member;
}
