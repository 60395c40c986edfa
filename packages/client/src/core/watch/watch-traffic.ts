/**
 * What the watches of a client share so that thousands of them do not overload it or its servers: the pacing of new
 * streams and of page reads, and the knowledge of which members are serving.
 *
 * State: the pacers, and what each connection has delivered for each group.
 */
import type { GroupId, NodeId } from '@kvorum/common';
import { Pacer } from '../steps/pacer.ts';
import type { WatchHost } from './watch-host.ts';

/** The groups of the streams that are being opened. A stream itself costs about as much as `STREAM_WEIGHT` groups. */
const OPENING_WEIGHT_MAX = 1024;
const STREAM_WEIGHT = 4;
/** Page reads in flight. Each group has its own share, so that one without a quorum delays no other. */
const READS_MAX = 256;
const GROUP_READS_MIN = 4;
/**
 * With fewer subscriptions, even a stream for each group stays below a connection's limit in a cluster of usual size.
 */
const CROWD_SUBSCRIPTIONS = 256;

/** What the streams of one connection have received for one group. */
export interface Service {
  /** When a stream last advanced. */
  advancedMs: number;
  /** The latest time at which a stream is known to have been current. */
  freshMs: number;
}

export class WatchTraffic {
  readonly openings: Pacer;
  readonly #host: WatchHost;
  readonly #subscriptions: { readonly size: number };
  readonly #reads = new Map<GroupId, Pacer>();
  readonly #services = new WeakMap<object, Service[]>();

  constructor(host: WatchHost, subscriptions: { readonly size: number }) {
    this.#host = host;
    this.#subscriptions = subscriptions;
    this.openings = new Pacer(host.clock, OPENING_WEIGHT_MAX);
  }

  /**
   * True if a subscription must have at most one stream per node, because servers count streams against their limits.
   */
  get isCrowded(): boolean {
    return this.#subscriptions.size >= CROWD_SUBSCRIPTIONS;
  }

  /** When the pacers' queues of waiting watches last advanced. */
  get advancedMs(): number {
    return Math.max(this.openings.advancedMs, ...Array.from(this.#reads.values(), (pacer) => pacer.advancedMs));
  }

  /** Counts an attempt to open a stream for this many groups as in flight, until the returned function is called. */
  beginOpening(groups: number): (hasSucceeded?: boolean) => void {
    return this.openings.occupy(STREAM_WEIGHT + groups);
  }

  /** The records, by group, that the streams of the node's connection share and update. */
  servicesOf(node: NodeId): Service[] {
    const link = this.#host.linkOf(node);
    const services = this.#services.get(link) ?? [];
    this.#services.set(link, services);
    return services;
  }

  /** Reads a page once the group's pacer allows it. */
  readonly read: WatchHost['read'] = (group, query, done) => {
    const pacer = this.#readsOf(group);
    let cancel = (): void => pacer.cancel(start);
    const start = (): void => {
      const release = pacer.occupy(1);
      const cancelRead = this.#host.read(group, query, (page) => {
        release(!(page instanceof Error));
        done(page);
      });
      cancel = () => {
        release();
        cancelRead();
      };
    };
    pacer.run(start);
    return () => cancel();
  };

  #readsOf(group: GroupId): Pacer {
    const groups = this.#host.layout()?.groups.length ?? 1;
    const pacer = this.#reads.get(group) ?? new Pacer(this.#host.clock, Math.max(GROUP_READS_MIN, READS_MAX / groups));
    this.#reads.set(group, pacer);
    return pacer;
  }
}
