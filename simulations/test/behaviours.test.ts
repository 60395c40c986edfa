/**
 * What a replicated store must do whatever protocol it runs: the seven expectations of a student project that had Raft (docs/lab/comparison.md),
 * of each protocol.
 */
import type { ReplicationProtocol } from '@kvorum/server/core';
import { protocols } from '@kvorum/server/core';
import { expect, it } from 'vitest';
import { runScenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';

const behaviours = [
  { scenario: 'formation', behaviour: 'nodes find together, and somebody serves' },
  { scenario: 'followers-die', behaviour: 'who is left alone says that it is unavailable, and waits' },
  { scenario: 'follower-crash', behaviour: 'who returns gets what it missed' },
  { scenario: 'leader-crash', behaviour: 'another one takes over' },
  { scenario: 'forwarding-5', behaviour: 'an update takes effect at whatever node it is made' },
  {
    scenario: 'restart-of-all',
    behaviour: 'nothing is lost, and all members of a log have the same values in the end',
  },
  { scenario: 'steady-load', behaviour: 'nodes hear of each other in time' },
];

const runs = behaviours.flatMap((behaviour) => [...protocols.keys()].map((protocol) => ({ ...behaviour, protocol })));

it.each(runs)('$protocol: $behaviour', ({ scenario: name, protocol }) => {
  const scenario = scenarios.find((one) => one.name === name);
  if (scenario === undefined) throw new Error(`no scenario ${name}`);
  const { complaints } = runScenario(scenario, { seed: 1, seconds: Math.min(scenario.seconds, 10), protocol });
  const whyNot = scenario.unsuited?.(protocols.get(protocol) as ReplicationProtocol);
  if (whyNot === undefined) expect(complaints).toEqual([]);
  else expect(complaints).not.toEqual([]);
});
