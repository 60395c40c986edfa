/**
 * The program for one row: it forms a cluster, runs all activities through the fault that its argument names, and
 * prints a `Row` as JSON. It runs in its own namespaces, so its exit ends every process and mount that it made.
 */
import assert from 'node:assert/strict';
import { Bench } from '@kvorum/test-support/servers/bench';
import { pause, until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { smallDisk } from '@kvorum/test-support/servers/disks';
import { PrivateNetwork } from '@kvorum/test-support/servers/private-network';
import { Workers } from '@kvorum/test-support/servers/workers';
import type { Activity, Step } from './activity.ts';
import { repeatTimed } from './activity.ts';
import type { Fault } from './faults.ts';
import { FAULTS } from './faults.ts';
import { http } from './http-activity.ts';
import { backup, lock, puts, transaction, watch } from './library-activities.ts';
import type { Site } from './machine.ts';
import { Machine } from './machine.ts';
import { primaryOf, queue } from './queue-activity.ts';

const ACTIVITIES = { puts, transaction, lock, watch, HTTP: http, queue, backup };
/** Longer than the TTL of a lock and the wait of `--redis-failover`. */
const ONSET_MS = 15_000;
/** The steps that every activity must complete after that, while the fault lasts. */
const SETTLED_STEPS = 5;

export interface Cell {
  /** The longest step during the fault, with its retries. */
  readonly longestMs: number;
  /** The same among the steps that began after work had resumed. */
  readonly settledMs: number;
  /** The errors of those steps. */
  readonly settledErrors: readonly string[];
}

export interface Row {
  /** By activity. */
  readonly cells: Readonly<Record<string, Cell>>;
  /** The line of `cluster status` that names the machine and the cause. */
  readonly diagnosis: string;
}

async function runRow(bench: Bench, fault: Fault): Promise<Row> {
  const site = await formSite(bench, fault);
  const activities = new Map<string, Activity>();
  for (const [name, prepare] of Object.entries(ACTIVITIES)) activities.set(name, await prepare(site));
  const workers = new Workers(bench);
  const timed = [...activities].map(([name, activity]) => ({ name, steps: repeatTimed(workers, name, activity) }));
  await workers.progress();
  await untilVictimLeads(site);

  const injectedMs = performance.now();
  const repair = await fault.inject(site);
  await pause(ONSET_MS);
  const diagnosis = await diagnose(site, fault);
  await workers.progress();
  const resumedMs = performance.now();
  await workers.progress(SETTLED_STEPS);
  await workers.stop();
  const cells = Object.fromEntries(timed.map(({ name, steps }) => [name, cellOf(steps, injectedMs, resumedMs)]));

  await repair();
  await untilHealthy([site.victim, ...site.others]);
  for (const activity of activities.values()) await activity.check();
  const { differing } = await (await site.victim.connect()).verify({ timeoutMs: WAIT_MS_MAX });
  assert.equal(differing, 0);
  return { cells, diagnosis };
}

async function formSite(bench: Bench, { volumeMib }: Fault): Promise<Site> {
  const network = new PrivateNetwork(3);
  if (volumeMib !== undefined) for (const host of network.hosts) assert(smallDisk(bench, host, volumeMib));
  const machines = network.hosts.map((host) => new Machine(bench, network, host));
  await untilHealthy(machines);
  const victim = await primaryOf(machines);
  const [first, second] = machines.filter((machine) => machine !== victim);
  const site: Site = { bench, network, victim, others: [first, second] };
  // Watches start at the leaders.
  await untilVictimLeads(site);
  return site;
}

async function untilHealthy(machines: readonly Machine[]): Promise<void> {
  for (const { host, server } of machines) await until(`health of ${host}`, WAIT_MS_MAX, () => server.healthy());
}

async function untilVictimLeads({ victim }: Site): Promise<void> {
  await until('share of the leaders at the victim', WAIT_MS_MAX, async () => {
    const { groups } = await victim.server.status();
    return groups.filter(({ leading }) => leading).length >= Math.floor(groups.length / 3);
  });
}

function diagnose({ victim, others }: Site, { cause }: Fault): Promise<string> {
  return until(`status with ${victim.host} and ${cause}`, WAIT_MS_MAX, async () => {
    const { output } = await others[1].kvorum('cluster', 'status');
    const line = output.split('\n').find((each) => each.includes(victim.host) && cause.test(each));
    assert(line !== undefined, output);
    return line;
  });
}

function cellOf(steps: readonly Step[], injectedMs: number, resumedMs: number): Cell {
  const longestOf = (some: readonly Step[]) => Math.max(...some.map(({ startMs, endMs }) => endMs - startMs));
  const settled = steps.filter(({ startMs }) => startMs >= resumedMs);
  return {
    longestMs: longestOf(steps.filter(({ endMs }) => endMs >= injectedMs)),
    settledMs: longestOf(settled),
    settledErrors: settled.flatMap(({ errors }) => errors),
  };
}

const bench = new Bench();
process.once('exit', () => process.stderr.write(bench.logs));
const row = await runRow(bench, FAULTS[process.argv[2]]);
process.stdout.write(JSON.stringify(row), () => process.exit(0));
