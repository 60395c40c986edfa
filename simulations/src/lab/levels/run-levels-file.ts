/** Runs a levels file with the production nodes and clients, in a simulated world without faults. */
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import type { Freshness } from '@kvorum/client/core';
import { parseLevel } from '@kvorum/client/core';
import { protocols } from '@kvorum/server/core';
import type { Final } from '../../checkers/index.ts';
import type { LabTimes } from '../lab-world.ts';
import { labWorld } from '../lab-world.ts';
import type { World } from '../../world/world.ts';
import type { LevelsCall } from './complaints.ts';
import { levelComplaints } from './complaints.ts';
import { CONNECT_MS, LevelsClient } from './levels-client.ts';
import type { LevelsFile, PlannedRequest } from './levels-file.ts';

/** The result of a run. `--json` prints this object unchanged. */
export interface LevelsRun {
  readonly protocol: string;
  readonly level: string;
  /** In the order of the file. */
  readonly clients: readonly {
    readonly client: number;
    readonly server: number;
    readonly requests: readonly AnsweredRequest[];
  }[];
  /** The servers' final values. */
  readonly finals: readonly Final[];
  /** The violations of the level. Empty if there are none. */
  readonly complaints: readonly string[];
}

export interface AnsweredRequest {
  readonly type: 'set' | 'get';
  readonly key: string;
  /** The value that was written or read. Null if the key was absent. */
  readonly value: string | null;
  /** 0 if the key was absent. */
  readonly version: number;
  /** The request's start, counted from the start of all clients. */
  readonly atMs: number;
  readonly tookMs: number;
}

/**
 * Protocols with a log get several partitions, because the levels differ most across groups. The others get one,
 * because total-order broadcast orders only within a group.
 */
const PARTITIONS = 4;
const STEP_MS = 10;
/** The heartbeat rounds after which every write has reached all servers. */
const QUIET_ROUNDS = 10;

/** `heldTo` is the level against which the history is checked. It defaults to the file's level. */
export function runLevelsFile(file: LevelsFile, seed: number, times: LabTimes, heldTo = file.level): LevelsRun {
  const { protocol, servers, level } = file;
  const hasLog = protocols.get(protocol)?.traits.order === 'log';
  const world = labWorld({ protocol, nodes: servers, partitions: hasLog ? PARTITIONS : 1, seed, ...times });
  const clients = file.clients.map((plan) => ({ plan, client: new LevelsClient(world, plan.number, plan.server) }));
  const observers = world.processes.map((server) => new LevelsClient(world, server, server));
  world.runFor(CONNECT_MS);

  /** Runs until all clients have their replies, and the servers have exchanged all writes. */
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
  // Open the sessions first. A client's first write to a group opens one, which must not count as the level's cost.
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

/** One key in each partition, none of which is in `taken`. */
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
