/**
 * Runs what a levels file says: the production nodes and clients in a simulated world in which nothing fails.
 */
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import type { Freshness } from '@kvorum/client/core';
import { parseLevel } from '@kvorum/client/core';
import { protocols } from '@kvorum/server/core';
import type { Final } from '../checkers/index.ts';
import type { LabTimes } from '../lab/lab-world.ts';
import { labWorld } from '../lab/lab-world.ts';
import type { World } from '../world/world.ts';
import type { LevelsCall } from './complaints.ts';
import { levelComplaints } from './complaints.ts';
import { CONNECT_MS, LevelsClient } from './levels-client.ts';
import type { LevelsFile, PlannedRequest } from './levels-file.ts';

/** What came of a file; `--json` prints it as it is. */
export interface LevelsRun {
  readonly protocol: string;
  readonly level: string;
  /** In the order of the file. */
  readonly clients: readonly {
    readonly client: number;
    readonly server: number;
    readonly requests: readonly AnsweredRequest[];
  }[];
  /** What the servers have once nothing happens any more. */
  readonly finals: readonly Final[];
  /** Where the level was not kept; none if it was. */
  readonly complaints: readonly string[];
}

export interface AnsweredRequest {
  readonly type: 'set' | 'get';
  readonly key: string;
  /** Written or found; null: there was nothing. */
  readonly value: string | null;
  /** 0 for nothing. */
  readonly version: number;
  /** From when all clients began. */
  readonly atMs: number;
  readonly tookMs: number;
}

/**
 * Where there is a log, keys are spread: levels differ most between groups. Total-order broadcast has one order for
 * each group.
 */
const PARTITIONS = 4;
const STEP_MS = 10;
/** Until all servers have heard of everything. */
const QUIET_ROUNDS = 10;

/** `heldTo`: the level that the complaints are about, if not that of the file. */
export function runLevelsFile(file: LevelsFile, seed: number, times: LabTimes, heldTo = file.level): LevelsRun {
  const { protocol, servers, level } = file;
  const hasLog = protocols.get(protocol)?.traits.order === 'log';
  const world = labWorld({ protocol, nodes: servers, partitions: hasLog ? PARTITIONS : 1, seed, ...times });
  const clients = file.clients.map((plan) => ({ plan, client: new LevelsClient(world, plan.number, plan.server) }));
  const observers = world.processes.map((server) => new LevelsClient(world, server, server));
  world.runFor(CONNECT_MS);

  /** Until all have their answers, and the servers have told each other. */
  const settle = (): void => {
    while ([...clients.map(({ client }) => client), ...observers].some(({ busy }) => busy)) world.runFor(STEP_MS);
    world.runFor(QUIET_ROUNDS * times.roundMs);
  };
  const freshnessOf = (name: string): Freshness | undefined => {
    const parsed = hasLog ? parseLevel(name) : undefined;
    return parsed === 'linearizable' ? undefined : parsed;
  };

  const requests = file.clients.flatMap((plan) => plan.requests);
  const keys = [...new Set(requests.flatMap((request) => (request.type === 'sleep' ? [] : [request.key])))];
  // With its first write to a group a client opens a session there, which is not what a level costs.
  const writes = keysOfGroups(world, keys).map((key): PlannedRequest => ({ type: 'set', key, value: '' }));
  for (const { client } of clients) client.start(writes, undefined);
  settle();

  const startedAt = world.schedule.nowUs;
  const seen = clients.map(({ plan, client }) => ({ plan, calls: client.start(plan.requests, freshnessOf(level)) }));
  settle();

  const reads = keys.map((key): PlannedRequest => ({ type: 'get', key }));
  const found = observers.map((observer) => observer.start(reads, freshnessOf('eventual')));
  settle();
  const finals = keys.map((key, place) => {
    return { key, members: found.map((calls, server) => memberOf(`server ${server}`, calls[place])) };
  });
  return {
    protocol,
    level,
    clients: seen.map(({ plan, calls }) => {
      return { client: plan.number, server: plan.server, requests: calls.map((call) => answered(call, startedAt)) };
    }),
    finals,
    complaints: levelComplaints(
      heldTo,
      seen.flatMap(({ calls }) => calls),
      finals,
    ),
  };
}

/** A key in each group, and none that is taken. */
function keysOfGroups(world: World, taken: readonly string[]): string[] {
  const layout = world.node(0)?.layout;
  const keys = new Map<number, string>();
  for (let place = 0; layout !== undefined && keys.size < world.options.partitions; place += 1) {
    const key = `session-${place}`;
    if (!taken.includes(key)) keys.set(groupOfKey(layout, encodeUtf8(key)), key);
  }
  return [...keys.values()];
}

function answered(call: LevelsCall, startedAt: number): AnsweredRequest {
  const { key, invokedAt, returnedAt } = call;
  const times = { atMs: (invokedAt - startedAt) / 1000, tookMs: (returnedAt - invokedAt) / 1000 };
  if (call.kind === 'put') return { type: 'set', key, value: call.value, version: call.result.version, ...times };
  const { value = null, version = 0 } = call.result;
  return { type: 'get', key, value, version, ...times };
}

function memberOf(name: string, call: LevelsCall | undefined): Final['members'][number] {
  const found = call?.kind === 'get' ? call.result : undefined;
  return { name, version: found?.version ?? 0, value: found?.value };
}
