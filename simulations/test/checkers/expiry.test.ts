import { describe, expect, it } from 'vitest';
import type { CalmPeriod, Countdown, LogMoment } from '../../src/checkers/index.ts';
import { expiryComplaints, tenureComplaints } from '../../src/checkers/index.ts';

const at = (ms: number): LogMoment => ({ proposedMs: ms, decidedMs: ms });
const alwaysCalm = [{ fromMs: 0, toMs: 60_000 }];

/** A TTL of 2,100 ms that starts at 1,000 ms. */
function check(endedMs: number | undefined, calm: readonly CalmPeriod[], hasExpired = true): string[] {
  const ended = endedMs === undefined ? undefined : at(endedMs);
  const countdown: Countdown = { name: 'key k', ttlMs: 2100, started: at(1000), ended, hasExpired };
  return expiryComplaints([countdown], calm);
}

const early = [expect.stringMatching(/^early expiry/)];
const late = [expect.stringMatching(/^late expiry/)];

describe('the expiry checker', () => {
  it('accepts an early expiry only within the allowed clock drift', () => {
    expect(check(3000, alwaysCalm)).toEqual([]);
    expect(check(2990, alwaysCalm)).toEqual(early);
    expect(check(2990, [])).toEqual(early);
  });

  it('lets a key be overwritten at any time', () => {
    expect(check(1001, alwaysCalm, false)).toEqual([]);
  });

  it('bounds the lateness in a healthy cluster', () => {
    expect(check(3600, alwaysCalm)).toEqual([]);
    expect(check(3700, alwaysCalm)).toEqual(late);
  });

  it('rejects a key that never expires, or is still there to be overwritten', () => {
    expect(check(undefined, alwaysCalm, false)).toEqual(late);
    expect(check(9000, alwaysCalm, false)).toEqual(late);
  });

  it('does not count the time under faults', () => {
    expect(check(22_000, [{ fromMs: 20_000, toMs: 60_000 }])).toEqual([]);
  });

  it('rejects a lease that each election renews', () => {
    const calm = [1000, 4000, 7000].map((fromMs) => ({ fromMs, toMs: fromMs + 2000 }));
    expect(check(9000, calm)).toEqual(late);
  });
});

describe('the tenure checker', () => {
  const check = (reliedUntilMs: number, ended?: LogMoment): string[] =>
    tenureComplaints([{ lease: '1f', reliedUntilMs, ended }]);

  it('accepts a holder that stops relying on its lease before the lease ends', () => {
    expect(check(900, at(1000))).toEqual([]);
    expect(check(900)).toEqual([]);
  });

  it('rejects a holder that relies on a lease after its end', () => {
    expect(check(1001, at(1000))).toEqual(['early expiry: lease 1f ended at 1000 ms, but was held until 1001 ms']);
  });
});
