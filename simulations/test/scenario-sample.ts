/** Which scenarios `scenarios.test.ts` runs at each size of sample. */
import { CHANGE_PLAN } from '../src/cli/change-plan.ts';
import type { Scenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';
import type { SampleSize } from './sample.ts';

/** The scenarios that `npm run simulate:change` runs as they are defined. */
const planned = CHANGE_PLAN.filter(({ overrides }) => overrides === undefined).flatMap((stage) => stage.scenarios);

const LEFT_OUT: Record<SampleSize, (name: string) => boolean> = {
  // These test the lab's protocols.
  quick: (name) => name.startsWith('registers-'),
  change: (name) => planned.includes(name),
  all: () => false,
};

export function scenariosOf(size: SampleSize): Scenario[] {
  return scenarios.filter(({ name, onDemand }) => onDemand !== true && !LEFT_OUT[size](name));
}
