/**
 * Resolves host names for the WebSocket adapters, so that slow or failing DNS for one name does not delay the others.
 *
 * A system lookup cannot be cancelled, and libuv runs only two at a time for the whole process. Therefore:
 * 1. One lookup per name is in flight, and two in total. The rest wait here.
 * 2. Names whose last lookup failed slowly share one of the two slots.
 * 3. The last good addresses of a name stand in for a lookup that fails or takes long. They may be stale, which is safe
 *    for a caller that checks the identity of the node that answers. A new client has none to check against, so it uses
 *    no addresses older than itself.
 */
import type { Clock } from '../ports.ts';

interface IpAddress {
  address: string;
  family: number;
}

interface LookupOptions {
  readonly all?: boolean | undefined;
  readonly hints?: number | undefined;
}

/** As in `dns.lookup`. */
type LookupCallback = (error: Error | null, addresses: string | IpAddress[], family?: number) => void;
type SystemLookup = (host: string, options: { all: true; hints: number }, done: LookupCallback) => void;

interface Name {
  readonly host: string;
  readonly hints: number;
  readonly waiters: Set<(error: Error | null) => void>;
  /** Empty before the first success. */
  addresses: IpAddress[];
  resolvedMs: number;
  failsSlowly: boolean;
}

const IN_FLIGHT_MAX = 2;
/** How long a caller waits for fresh addresses if there are older ones. */
const FRESH_WAIT_MS = 50;
const SLOW_MS = 1000;
const NAMES_MAX = 4096;

/** @internal */
export class HostResolver {
  readonly #clock: Clock;
  readonly #systemLookup: SystemLookup;
  readonly #names = new Map<string, Name>();
  readonly #queued = new Set<Name>();
  readonly #inFlight = new Set<Name>();

  constructor(clock: Clock, systemLookup: SystemLookup) {
    this.#clock = clock;
    this.#systemLookup = systemLookup;
  }

  /**
   * Implements the `lookup` option of `net.connect`. It ignores addresses resolved before `sinceMs`. Returns a function
   * that cancels the wait.
   */
  lookup(host: string, options: LookupOptions, done: LookupCallback, sinceMs = 0): () => void {
    const name = this.#nameOf(host, options);
    const cancel = (): void => {
      name.waiters.delete(answer);
      cancelTimer?.();
    };
    const answer = (error: Error | null): void => {
      cancel();
      const [first] = name.resolvedMs >= sinceMs ? name.addresses : [];
      if (first === undefined) done(error ?? new Error(`${host} has no address`), []);
      else if (options.all === true) done(null, name.addresses);
      else done(null, first.address, first.family);
    };
    const cancelTimer =
      name.resolvedMs >= sinceMs ? this.#clock.setTimer(FRESH_WAIT_MS, () => answer(null)) : undefined;
    name.waiters.add(answer);
    if (!this.#inFlight.has(name)) this.#queued.add(name);
    this.#startQueued();
    return () => {
      // A lookup that nobody needs would keep the process alive.
      if (name.waiters.has(answer) && name.waiters.size === 1) this.#queued.delete(name);
      cancel();
    };
  }

  #nameOf(host: string, { hints = 0 }: LookupOptions): Name {
    const name = this.#names.get(host) ?? {
      host,
      hints,
      waiters: new Set(),
      addresses: [],
      resolvedMs: -1,
      failsSlowly: false,
    };
    // The map is in order of last use.
    this.#names.delete(host);
    this.#names.set(host, name);
    const [oldest = host] = this.#names.keys();
    if (this.#names.size > NAMES_MAX) this.#names.delete(oldest);
    return name;
  }

  #startQueued(): void {
    for (const name of this.#queued) {
      if (this.#inFlight.size >= IN_FLIGHT_MAX) return;
      if (!name.failsSlowly || ![...this.#inFlight].some(({ failsSlowly }) => failsSlowly)) this.#start(name);
    }
  }

  #start(name: Name): void {
    this.#queued.delete(name);
    this.#inFlight.add(name);
    const startMs = this.#clock.monotonicMs();
    this.#systemLookup(name.host, { all: true, hints: name.hints }, (error, found, family = 4) => {
      this.#inFlight.delete(name);
      if (!error) {
        name.addresses = typeof found === 'string' ? [{ address: found, family }] : found;
        name.resolvedMs = this.#clock.monotonicMs();
      }
      name.failsSlowly = Boolean(error) && this.#clock.monotonicMs() - startMs >= SLOW_MS;
      for (const answer of [...name.waiters]) answer(error);
      this.#startQueued();
    });
  }
}
