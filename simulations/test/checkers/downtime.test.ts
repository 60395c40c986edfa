import { describe, expect, it } from 'vitest';
import type { Countdown, LogMoment } from '../../src/checkers/index.ts';
import { creditComplaints, downtimeComplaints, withExcusedCredits } from '../../src/checkers/index.ts';

const at = (ms: number): LogMoment => ({ proposedMs: ms, decidedMs: ms });
const countdown: Countdown = { name: 'key k', ttlMs: 60_000, started: at(0), ended: undefined, hasExpired: false };

/** A read right after an outage of 20 s. */
function check(leftMs: number | undefined, { mayBeMissed = false, isLinearizable = true } = {}): string[] {
  const sighting = { countdown, invokedMs: 21_000, returnedMs: 21_000, leftMs, isLinearizable };
  return downtimeComplaints([sighting], [{ fromMs: 1000, toMs: 21_000, mayBeMissed }]).map(
    (text) => text.split(':')[0],
  );
}

describe('the downtime checker', () => {
  it('wants an outage counted once', () => {
    expect([39_000, 59_000, 19_000, undefined].map((leftMs) => check(leftMs))).toEqual([
      [],
      ['downtime not counted'],
      ['early expiry'],
      ['early expiry'],
    ]);
  });

  it('excuses only lateness after a step back, and only absence in a local read', () => {
    expect([59_000, 19_000].map((leftMs) => check(leftMs, { mayBeMissed: true }))).toEqual([[], ['early expiry']]);
    expect([undefined, 59_000].map((leftMs) => check(leftMs, { isLinearizable: false }))).toEqual([
      [],
      ['downtime not counted'],
    ]);
  });

  it('finds a credit that puts log time ahead of true time', () => {
    const complaintsAt = (logMs: number) => creditComplaints([{ creditMs: 20_000, logMs, at: at(21_000) }]);
    expect([complaintsAt(21_000), complaintsAt(26_000)]).toEqual([[], [expect.stringMatching(/^excessive credit/)]]);
  });

  it('excuses a key, and no lease, by the credits during its countdown', () => {
    const credits = [-5, 5].map((ms) => ({ creditMs: 300, logMs: 0, at: at(ms) }));
    const excused = withExcusedCredits([countdown, { ...countdown, name: 'lease l' }], credits, 1);
    expect(excused.map(({ excusedMs }) => excusedMs)).toEqual([300, undefined]);
  });

  it('excuses a credit beyond drift only after several wrong clocks', () => {
    const credits = [{ creditMs: 9000, logMs: 0, at: at(5) }];
    const excusedMs = (wrongClocks: number) => withExcusedCredits([countdown], credits, wrongClocks)[0]?.excusedMs;
    expect([excusedMs(1), excusedMs(2)]).toEqual([600, 9000]);
  });
});
