/**
 * Refreshes the token table of a spare or a removed node. These have no peer links, so they ask a member over the
 * client protocol.
 *
 * State: which member to ask next. Invariants: a table comes only over TLS; the copy never goes back to an older
 * version.
 */
import type { Clock, Layout, Timings } from '@kvorum/common';
import type { CallResult, NodeCaller } from '../../cluster/peers/node-caller.ts';
import type { StoreHost } from './table-store.ts';
import { decodeTable } from './token-table.ts';

type FetchHost = Pick<StoreHost, 'table' | 'adopt'>;

/** A member that has missed more refreshes than this may be cut off, so the next request goes to another. */
const MISSED_REFRESHES_MAX = 2;

export class TableFetcher {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timings: Timings;
  readonly #caller: NodeCaller;
  readonly #host: FetchHost;
  #rotation = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, timings: Timings, caller: NodeCaller, host: FetchHost) {
    this.#clock = clock;
    this.#timings = timings;
    this.#caller = caller;
    this.#host = host;
  }

  refresh({ clusterId, nodes }: Layout, done: () => void): void {
    const member = nodes[this.#rotation % nodes.length];
    if (member === undefined) return done();
    const startMs = this.#clock.monotonicMs();
    const request = { type: 'fetch', clusterId, version: this.#host.table().version } as const;
    this.#caller.call(member.address, { type: 'access', request }, (result) => {
      if (!this.#adopt(result, startMs)) this.#rotation += 1;
      done();
    });
  }

  /** Returns whether the member had a recent table. */
  #adopt(result: CallResult, startMs: number): boolean {
    if (result.type !== 'token-table') return false;
    const copy = this.#host.table();
    const table = result.table.length === 0 ? copy : decodeTable(result.table);
    if (table === undefined || table.version < copy.version) return false;
    this.#host.adopt(table, startMs - result.ageMs);
    return result.ageMs <= MISSED_REFRESHES_MAX * this.#timings.tokenRefreshMs;
  }
}
