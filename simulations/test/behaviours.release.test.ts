/**
 * Seven things that a replicated store must do whatever protocol it runs, checked for each protocol.
 */
import type { ReplicationProtocol } from '@kvorum/server/core';
import { protocols } from '@kvorum/server/core';
import { expect, it } from 'vitest';
import type { Scenario } from '../src/run/run.ts';
import { runScenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';

const behaviours = [
  { scenario: 'formation', behaviour: 'the nodes form a cluster and serve requests' },
  { scenario: 'followers-die', behaviour: 'a node without a majority says that it is unavailable, and waits' },
  { scenario: 'follower-crash', behaviour: 'a restarted follower catches up' },
  { scenario: 'leader-crash', behaviour: 'a new leader takes over after a crash' },
  { scenario: 'forwarding-5', behaviour: 'an update takes effect whichever node receives it' },
  {
    scenario: 'restart-of-all',
    behaviour: 'nothing is lost, and all members of a log have the same values in the end',
  },
  { scenario: 'steady-load', behaviour: 'nodes hear from each other in time' },
];

const runs = [...protocols.keys()].flatMap((protocol) => behaviours.map((behaviour) => ({ ...behaviour, protocol })));
type Run = (typeof runs)[number];

function scenarioOf({ scenario: name }: Run): Scenario {
  const scenario = scenarios.find((one) => one.name === name);
  if (scenario === undefined) throw new Error(`no scenario ${name}`);
  return scenario;
}

function isSuited(run: Run): boolean {
  return scenarioOf(run).unsuited?.(protocols.get(run.protocol) as ReplicationProtocol) === undefined;
}

function complaintsOf(run: Run): readonly string[] {
  const scenario = scenarioOf(run);
  return runScenario(scenario, { seed: 1, seconds: Math.min(scenario.seconds, 10), protocol: run.protocol }).complaints;
}

it.each(runs.filter(isSuited))('$protocol: $behaviour', (run) => {
  expect(complaintsOf(run)).toEqual([]);
});

/** By scenario: the only complaints that are allowed if the scenario does not apply to the protocol. */
const SHORTCOMINGS: Record<string, RegExp> = {
  'leader-crash': /^no progress after the leader crashed/,
  'follower-crash': /^only \d+ operations (got a definite result|were answered under faults)/,
  'followers-die': /^a (read without a majority ended with ok|write was acknowledged without a majority)/,
};

it.each(runs.filter((run) => !isSuited(run)))('$protocol fails $scenario, and only in the expected way', (run) => {
  const complaints = complaintsOf(run);
  expect(complaints).not.toEqual([]);
  expect(complaints.filter((complaint) => !SHORTCOMINGS[run.scenario]?.test(complaint))).toEqual([]);
});
