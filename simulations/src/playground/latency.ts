import { HOP_MS } from './plan.ts';

/** A longer latency comes from waiting, not from messages. */
const HOPS_COUNTED_MAX = 16;

/** Such as "40 ms, as long as 4 message delays". Some of that time may have been a wait. */
export function latencyText(tookMs: number): string {
  const hops = Math.round(tookMs / HOP_MS);
  const isCounted = hops > 1 && hops <= HOPS_COUNTED_MAX && Math.abs(tookMs - hops * HOP_MS) < 1;
  return `${Math.round(tookMs)} ms${isCounted ? `, as long as ${hops} message delays` : ''}`;
}
