/**
 * Resolves host names for the WebSocket adapters, so that slow or failing DNS for one name does not delay the others.
 *
 * A system lookup cannot be cancelled, and libuv runs only two at a time for the whole process. Therefore:
 * 1. One lookup per name is in flight, and two in total. The rest wait here.
 * 2. Names whose last lookup failed slowly share one of the two slots.
 * 3. The last good addresses of a name stand in for a lookup that fails or takes long. They may be stale, which is safe because every
 *    connection checks the identity of the node that answers.
 */
import type { Clock } from './ports.ts';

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

  /** Has the signature of the `lookup` option of `net.connect`. */
  lookup(host: string, options: LookupOptions, done: LookupCallback): void {
    const name = this.#nameOf(host, options);
    const answer = (error: Error | null): void => {
      name.waiters.delete(answer);
      cancelWait?.();
      const [first] = name.addresses;
      if (first === undefined) done(error ?? new Error(`${host} has no address`), []);
      else if (options.all === true) done(null, name.addresses);
      else done(null, first.address, first.family);
    };
    const cancelWait = name.addresses.length > 0 ? this.#clock.setTimer(FRESH_WAIT_MS, () => answer(null)) : undefined;
    name.waiters.add(answer);
    if (!this.#inFlight.has(name)) this.#queued.add(name);
    this.#startQueued();
  }

  #nameOf(host: string, { hints = 0 }: LookupOptions): Name {
    const name = this.#names.get(host) ?? { host, hints, waiters: new Set(), addresses: [], failsSlowly: false };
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
      if (!error) name.addresses = typeof found === 'string' ? [{ address: found, family }] : found;
      name.failsSlowly = Boolean(error) && this.#clock.monotonicMs() - startMs >= SLOW_MS;
      for (const answer of [...name.waiters]) answer(error);
      this.#startQueued();
    });
  }
}
