/** The lab's measurements as rows, from which the tables and the JSON output are made. */
import { protocols } from '@kvorum/server/core';
import type { Cost } from './costs.ts';
import { measureCosts } from './costs.ts';
import type { LabFlags } from './flags.ts';
import { LOAD_DELAY_MS } from './flags.ts';
import type { LoadFigures } from './load.ts';
import { measureLoad } from './load.ts';
import type { Outage } from './outages.ts';
import { measureOutage } from './outages.ts';

interface Measured {
  readonly protocol: string;
  readonly nodes: number;
}

export interface Results {
  readonly costs: readonly (Measured & Cost)[];
  /** `conflicts` is a percentage. */
  readonly loads: readonly (Measured & LoadFigures & { readonly conflicts: number })[];
  readonly outages: readonly ({ readonly protocol: string } & Outage)[];
}

/** `onStep` is called with a description before each measurement. */
export function measureAll(flags: LabFlags, onStep: (what: string) => void): Results {
  const sizes = flags.protocols.flatMap((protocol) => flags.nodes.map((nodes) => ({ protocol, nodes })));
  const costs = sizes.flatMap(({ protocol: name, nodes }) => {
    onStep(`${name}: costs with ${nodes} nodes`);
    const protocol = protocols.get(name);
    if (protocol === undefined) return [];
    const { delay = LOAD_DELAY_MS, replication } = flags;
    const counted = measureCosts(protocol, nodes, replication);
    const timed = measureCosts(protocol, nodes, replication, delay);
    return counted.map((cost, place) => ({ protocol: name, nodes, ...cost, tookMs: timed[place]?.tookMs ?? NaN }));
  });
  const loads = sizes.flatMap(({ protocol, nodes }) =>
    flags.conflicts.map((conflicts) => {
      onStep(`${protocol}: load on ${nodes} nodes, ${conflicts} % conflicts`);
      const { replication, clients, delay = LOAD_DELAY_MS, seconds, seed } = flags;
      const options = {
        nodes,
        replication,
        clients,
        delay,
        seconds,
        seed,
        conflicts: conflicts / 100,
        reads: flags.reads / 100,
      };
      return { protocol, nodes, conflicts, ...measureLoad(protocol, options) };
    }),
  );
  const { clients, delay, seed } = flags;
  const struck = { clients, delay, nodes: Math.max(...flags.nodes), seed };
  const outages = flags.protocols.flatMap((protocol) =>
    flags.faults.map((fault) => {
      onStep(`${protocol}: ${fault}`);
      return { protocol, ...measureOutage(protocol, fault, struck) };
    }),
  );
  return { costs, loads, outages };
}

/** Histories that lack the level that their protocol promises. */
export function violations({ loads, outages }: Results): string[] {
  const isBroken = ({ level }: { readonly level: string }): boolean => level.startsWith('not ');
  return [
    ...loads.filter(isBroken).map(({ protocol, level }) => `the history of ${protocol} under load is ${level}`),
    ...outages
      .filter(isBroken)
      .map(({ protocol, fault, level }) => `the history of ${protocol} under the fault "${fault}" is ${level}`),
  ];
}
