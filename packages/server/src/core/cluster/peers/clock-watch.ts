/**
 * Compares this node's wall clock with those of its peers. Token expiry and the times in the history depend on them.
 *
 * A peer reads its clock at some moment between the request and the reply, so a probe bounds the offset from both
 * sides. The reported offset is the value within those bounds that is nearest to zero.
 *
 * State: the last probe and offset of each peer. Invariant: a slow link or a pause can only understate an offset.
 */
import type { Clock, Logger, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { CLOCK_OFFSET_MS_MAX, CLOCK_REMEDY, describeClockOffset } from '@kvorum/common/internal';
import type { Instant } from '../../support/instant.ts';
import { elapsedMsAtMost, instantOf } from '../../support/instant.ts';
import type { PeerMessage, PeerMessageOf } from '../../messages/peer-protocol.ts';

const PROBE_INTERVAL_MS = 10_000;
/** An offset is no longer reported this long after its measurement. */
const OFFSET_LIFETIME_MS = 3 * PROBE_INTERVAL_MS;
/** The resolution at which wall clocks are read. */
const RESOLUTION_MS = 1;

interface ClockWatchHost {
  send(to: NodeId, message: PeerMessage): void;
}

export class ClockWatch {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly #logger: Logger;
  readonly #host: ClockWatchHost;
  readonly #probes = new Map<NodeId, Instant>();
  readonly #offsets = new Map<NodeId, { readonly offsetMs: number; readonly measuredMs: number }>();
  /** The peers whose offset has been logged. */
  readonly #skewed = new Set<NodeId>();

  constructor(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>, logger: Logger, host: ClockWatchHost) {
    this.#clock = clock;
    this.#logger = logger;
    this.#host = host;
  }

  /**
   * How far the peer's clock is at least ahead of this node's; negative if it is behind. Undefined without a recent
   * measurement.
   */
  offsetMsOf(peer: NodeId): number | undefined {
    const measurement = this.#offsets.get(peer);
    if (measurement === undefined) return undefined;
    const ageMs = this.#clock.monotonicMs() - measurement.measuredMs;
    return ageMs <= OFFSET_LIFETIME_MS ? measurement.offsetMs : undefined;
  }

  /** Asks for the peer's clock if that is due. Every live peer answers heartbeats, so this needs no timer. */
  onHeartbeat(peer: NodeId): void {
    const lastMs = this.#probes.get(peer)?.monotonicMs ?? -Infinity;
    if (this.#clock.monotonicMs() - lastMs < PROBE_INTERVAL_MS) return;
    const sent = instantOf(this.#clock);
    this.#probes.set(peer, sent);
    this.#host.send(peer, { type: 'clock-request', probe: toWireMs(sent.wallMs) });
  }

  onRequest(from: NodeId, { probe }: PeerMessageOf<'clock-request'>): void {
    this.#host.send(from, { type: 'clock-reply', probe, wallMs: toWireMs(this.#clock.wallMs()) });
  }

  onReply(from: NodeId, { probe, wallMs }: PeerMessageOf<'clock-reply'>): void {
    const sent = this.#probes.get(from);
    if (sent === undefined || probe !== toWireMs(sent.wallMs)) return;
    const now = instantOf(this.#clock);
    const leastMs = wallMs - now.wallMs - RESOLUTION_MS;
    const mostMs = wallMs - now.wallMs + elapsedMsAtMost(sent, now) + RESOLUTION_MS;
    const offsetMs = Math.floor(nearestToZero(leastMs, mostMs));
    this.#offsets.set(from, { offsetMs, measuredMs: now.monotonicMs });
    this.#logSkewChange(from, offsetMs);
  }

  #logSkewChange(from: NodeId, offsetMs: number): void {
    const peer = nodeName(from);
    if (Math.abs(offsetMs) > CLOCK_OFFSET_MS_MAX && !this.#skewed.has(from)) {
      this.#skewed.add(from);
      const message = `the clock of ${peer} is ${describeClockOffset(offsetMs)} this node's; ${CLOCK_REMEDY}`;
      this.#logger.warn(message, { event: 'clock.skewed', peer, offsetMs });
    } else if (Math.abs(offsetMs) < CLOCK_OFFSET_MS_MAX / 2 && this.#skewed.has(from)) {
      this.#skewed.delete(from);
      this.#logger.info(`the clock of ${peer} agrees with this node's again`, { event: 'clock.ok', peer });
    }
  }
}

function nearestToZero(least: number, most: number): number {
  if (least > 0) return least;
  if (most < 0) return most;
  return 0;
}

function toWireMs(wallMs: number): number {
  return Math.max(0, Math.floor(wallMs));
}
