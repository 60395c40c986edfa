/**
 * Redis clients of real gateways on three simulated nodes, under the nemesis. docs/testing/simulation.md describes it.
 * A run has one round for each load.
 */
import { inspect } from 'node:util';
import { serialOrderComplaints } from '../../../../../simulations/src/checkers/serial-order.ts';
import { Run } from '../../../../../simulations/src/run/run.ts';
import { processName } from '../../../../../simulations/src/world/process-name.ts';
import { SimulatedGateways } from '../simulated-gateways.ts';
import { expiries, loadsUnderFaults } from './loads.ts';
import { Round } from './round.ts';

export interface ChaosResult {
  /** The violations, the faults and the command that replays the run. Undefined if the run passed. */
  readonly failure: string | undefined;
  readonly traceHash: string;
  /** The calls of each round, as text. */
  readonly histories: readonly (readonly string[])[];
}

const ANSWERED_MIN = 20;

/** With an even seed, a single node leads all partitions. With `splits`, each round with a fault doubles them. */
export async function runGatewayChaos(seed: number, { splits = false } = {}): Promise<ChaosResult> {
  const shape = { nodes: 3, partitions: splits ? 1 : 4, hasSingleLeader: seed % 2 === 0 };
  const run = new Run(
    { ...shape, name: 'gateways', summary: '', seconds: 0, run: () => undefined },
    { seed, seconds: 0 },
  );
  const { world, random } = run;
  run.form();
  run.awaitLeadersAtHome();
  const gateways = new SimulatedGateways({}, world);
  const threads = world.random.stream('threads');
  gateways.threadAnswerUs = () => threads.int(100, threads.chance(0.1) ? 30_000 : 1000);
  const complaints: string[] = [];
  const histories: string[][] = [];
  try {
    for (const load of [...(splits ? [] : [expiries]), ...random.shuffle(loadsUnderFaults)]) {
      const { calls, complaints: wrongReplies } = await new Round(run, gateways, load, splits).play();
      const answered = calls.filter(({ returnedMs }) => returnedMs < Infinity).length;
      const vacuity = answered < ANSWERED_MIN ? [`only ${answered} calls were answered`] : [];
      const found = [...wrongReplies, ...vacuity, ...serialOrderComplaints(calls)];
      complaints.push(...found.map((complaint) => `${load.name}: ${complaint}`));
      histories.push(calls.map(({ name, invokedMs, returnedMs }) => `${invokedMs} ${returnedMs} ${name}`));
      if (complaints.length > 0) break;
    }
  } catch (error) {
    complaints.push(`threw ${(error as Error).stack}`);
  } finally {
    await gateways.stop();
  }
  if (splits && world.partitions === 1) complaints.push('no split committed');
  complaints.push(...gateways.errors.map((error) => `a gateway reported ${inspect(error)}`));
  const failure = complaints.length === 0 ? undefined : describeFailure(run, complaints);
  return { failure, traceHash: world.trace.hash, histories };
}

function describeFailure({ options: { seed }, nemesis }: Run, complaints: readonly string[]): string {
  const faults = nemesis.deeds.map(
    ({ atMs, kind, processes, text }) => `fault at ${atMs} ms: ${kind}, ${processes.map(processName).join()}: ${text}`,
  );
  const replay = `replay with: SEEDS=${seed} npx vitest run gateway-chaos.release`;
  return [`seed ${seed}, ${complaints.join('\n')}`, ...faults, replay].join('\n');
}
