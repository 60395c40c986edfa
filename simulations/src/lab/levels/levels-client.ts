/**
 * A client that reaches only one server, which forwards what it cannot serve itself. The client sends one request at a
 * time.
 */
import { decodeUtf8, encodeUtf8, groupOfKey } from '@kvorum/common';
import type { ClientCore, Freshness, Operation, OperationResult } from '@kvorum/client/core';
import type { ProcessId } from '../../world/network.ts';
import type { RandomStream } from '../../world/random-stream.ts';
import type { World } from '../../world/world.ts';
import type { LevelsCall } from './complaints.ts';
import type { PlannedRequest } from './levels-file.ts';

/** After this time, a client knows which servers it can reach. */
export const CONNECT_MS = 1500;
const TIMEOUT_MS = 60_000;
const SLEEP_US_MAX = 1_000_000;

export class LevelsClient {
  readonly #world: World;
  readonly #number: number;
  readonly #core: ClientCore;
  readonly #sleeps: RandomStream;
  #busy = false;

  /** The client is ready for requests after {@link CONNECT_MS}. */
  constructor(world: World, number: number, server: ProcessId) {
    const { core, process } = world.client();
    this.#world = world;
    this.#number = number;
    this.#core = core;
    this.#sleeps = world.random.stream(`sleeps ${process}`);
    for (const other of world.processes) {
      if (other !== server) world.network.cut(process, other);
      core.ask(world.address(other), { type: 'layout' }, CONNECT_MS, () => undefined);
    }
  }

  get busy(): boolean {
    return this.#busy;
  }

  /**
   * Starts the requests. Returns a list of calls that is complete once the client is no longer busy. `freshness`
   * applies to its reads.
   */
  start(requests: readonly PlannedRequest[], freshness: Freshness | undefined): readonly LevelsCall[] {
    const calls: LevelsCall[] = [];
    const { schedule } = this.#world;
    const next = (place: number): void => {
      const request = requests[place];
      this.#busy = request !== undefined;
      if (request === undefined) return;
      if (request.type === 'sleep') schedule.after(this.#sleeps.int(0, SLEEP_US_MAX), () => next(place + 1));
      else {
        this.#ask(request, freshness, (call) => {
          calls.push(call);
          // Wait 1 µs, so that the timestamps also show the order of the calls.
          schedule.after(1, () => next(place + 1));
        });
      }
    };
    next(0);
    return calls;
  }

  #ask(
    request: Exclude<PlannedRequest, { type: 'sleep' }>,
    freshness: Freshness | undefined,
    done: (call: LevelsCall) => void,
  ): void {
    const { nowUs: invokedAt } = this.#world.schedule;
    const key = encodeUtf8(request.key);
    const operation: Operation =
      request.type === 'get' ? { type: 'get', key } : { type: 'put', key, value: encodeUtf8(request.value) };
    const onOutcome = (outcome: OperationResult | Error): void => {
      // This world has no faults, so an error is a bug.
      if (outcome instanceof Error) throw outcome;
      const { layout } = this.#core;
      const group = layout === undefined ? 0 : groupOfKey(layout, key);
      const { nowUs: returnedAt } = this.#world.schedule;
      const { revision } = outcome.served;
      const call = { client: this.#number, group, revision, key: request.key, invokedAt, returnedAt };
      if (outcome.type === 'value') {
        const { found } = outcome;
        done({ ...call, kind: 'get', result: { value: found && decodeUtf8(found.value), version: found?.version } });
      } else if (outcome.type === 'result' && outcome.result.type === 'written' && request.type === 'set') {
        const { version } = outcome.result;
        done({ ...call, kind: 'put', value: request.value, result: { version } });
      }
    };
    this.#core.submit(operation, TIMEOUT_MS, onOutcome, request.type === 'get' ? freshness : undefined);
  }
}
