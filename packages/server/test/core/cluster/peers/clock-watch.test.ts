import { ListLogger, ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import type { PeerMessage } from '../../../../src/core/index.ts';
import { ClockWatch } from '../../../../src/core/cluster/peers/clock-watch.ts';

function setUp() {
  const clock = new ManualClock();
  const logger = new ListLogger();
  const sent: PeerMessage[] = [];
  const watch = new ClockWatch(clock, logger, { send: (_to, message) => sent.push(message) });
  /** The peer's clock is ahead by `offsetMs`. */
  const measure = (offsetMs: number, requestDelayMs = 0, replyDelayMs = 0): number | undefined => {
    clock.advance(10_000);
    watch.onHeartbeat(2);
    const { probe } = sent.at(-1) as { probe: number };
    clock.advance(requestDelayMs);
    const wallMs = clock.wallMs() + offsetMs;
    clock.advance(replyDelayMs);
    watch.onReply(2, { type: 'clock-reply', probe, wallMs });
    return watch.offsetMsOf(2);
  };
  return { clock, logger, sent, watch, measure };
}

it("warns once of a peer's clock offset, and logs when the clocks agree again", () => {
  const { logger, measure } = setUp();
  expect([5000, 5000, 900, 0, -3000].map((offsetMs) => measure(offsetMs))).toEqual([4999, 4999, 899, 0, -2999]);
  expect(logger.lines.map((line) => line.split(';')[0])).toEqual([
    "warn the clock of n2 is 5.0 s ahead of this node's",
    "info the clock of n2 agrees with this node's again",
    "warn the clock of n2 is 3.0 s behind this node's",
  ]);
});

it('does not mistake a delay in either direction for a clock offset', () => {
  const { logger, measure } = setUp();
  expect([measure(0, 60_000, 0), measure(0, 0, 60_000), measure(0, 3000, 3000)]).toEqual([0, 0, 0]);
  expect(logger.lines).toEqual([]);
  expect(measure(60_000, 3000, 3000)).toBe(56_999);
});

it('ignores the reply to an earlier probe, and forgets the offset of a silent peer', () => {
  const { clock, sent, watch, measure } = setUp();
  measure(0);
  const { probe } = sent[0] as { probe: number };
  measure(0);
  watch.onReply(2, { type: 'clock-reply', probe, wallMs: probe });
  expect(watch.offsetMsOf(2)).toBe(0);
  clock.advance(31_000);
  expect(watch.offsetMsOf(2)).toBeUndefined();
});

it('sends two probes in 20 s', () => {
  const { clock, sent, watch } = setUp();
  for (let round = 0; round < 200; round += 1) {
    watch.onHeartbeat(2);
    clock.advance(100);
  }
  expect(sent).toHaveLength(2);
});
