/** Simulated gateways on a cluster in which a single node leads every partition. */
import { defaultSettings, groupOfKey, mapKeyToBytes } from '@kvorum/common';
import { Run } from '../../../../simulations/src/run/run.ts';
import { SimulatedGateways } from './simulated-gateways.ts';

/** `keys` has one key of each partition. */
export function startSingleLeader(partitions: number) {
  const scenario = { name: 'single', summary: '', seconds: 0, nodes: 3, partitions, hasSingleLeader: true };
  // A run's own limits would cause far more flushes than those of production.
  const pace = { turnUsMax: 0, commitUs: [500, 500], limits: () => defaultSettings.limits } as const;
  const run = new Run({ ...scenario, ...pace, run: () => undefined }, { seed: 1, seconds: 0 });
  run.form();
  const names = Array.from({ length: 20 * partitions }, (_, place) => `q:${place}`);
  const keyOfGroup = new Map(names.map((name) => [groupOfKey(run.roster.layout, mapKeyToBytes(name)), name]));
  const cluster = new SimulatedGateways({}, run.world);
  return { run, cluster, time: cluster.time, leader: run.leaderOf(1), keys: [...keyOfGroup.values()] };
}
