/** The power fails at a sample of the crash points of a short run, or at each with COMPLETE=1. */
import { describe, expect, it } from 'vitest';
import { sampleOf, thinned } from '@kvorum/test-support/sample';
import { crashAt, crashPointsOf, distinctPoints } from '../src/run/crash-points.ts';
import { processName } from '../src/world/process-name.ts';

const SEED = 1;
const points = crashPointsOf(SEED);
const chosen = sampleOf(thinned(distinctPoints(points), 48), 2);

/** A test of this many points takes a few seconds. */
const PORTION = 200;
function inPortions<T>(all: readonly T[]): (readonly T[])[] {
  return Array.from({ length: Math.ceil(all.length / PORTION) }, (_, place) =>
    all.slice(place * PORTION, (place + 1) * PORTION),
  );
}
/** Only a point with a commit in flight is also tried with that commit lost. */
const runs = [
  ...inPortions(chosen).map((portion) => ['on disk', portion, true] as const),
  ...inPortions(chosen.filter((point) => point.writing)).map((portion) => ['lost', portion, false] as const),
];

describe('a crash at any point', () => {
  it('is tried before, between and after each kind of write, around frames of each kind, and after applying', () => {
    const kinds = new Set(points.map((point) => point.kind));
    for (const write of ['log commit', 'state commit', 'snapshot part', 'snapshot end']) {
      for (const phase of ['asked', 'written', 'reported']) expect(kinds).toContain(`${write}: ${phase}`);
    }
    const frames = ['prepare', 'promise', 'accept-sync', 'accept', 'accepted', 'decide', 'snapshot-offer'];
    for (const type of [...frames, 'snapshot-request', 'snapshot-part', 'read-check', 'read-checked']) {
      for (const phase of ['before', 'sent']) expect(kinds).toContain(`frame: ${phase} ${type}`);
    }
    for (const other of ['turn: ended', 'reply: before', 'reply: sent', 'request: before', 'request: sent'])
      expect(kinds).toContain(other);
    expect(points.map((point) => point.number)).toEqual(points.map((_, place) => place));
  });

  it('is survived after a snapshot is installed and before the log records that', () => {
    const installs = points.filter(({ kind }) => kind === 'snapshot end: written');
    expect(installs).not.toEqual([]);
    for (const { number } of installs) {
      const { complaints, marks } = crashAt(SEED, number, true);
      expect(complaints).toEqual([]);
      expect(marks['installed-record-at-start']).toBeGreaterThan(0);
    }
  });

  it.each(runs)(
    'loses nothing that was acknowledged, and the node comes back; the commit under way is %s',
    (_, portion, keeps) => {
      const failed: string[] = [];
      for (const { number, process, kind } of portion) {
        const { complaints, trace } = crashAt(SEED, number, keeps);
        if (!trace.some((line) => line.includes(`crash point ${number}: ${processName(process)}, ${kind}`))) {
          failed.push(`point ${number} was not reached`);
        }
        if (complaints.length > 0)
          failed.push(`point ${number}, ${processName(process)}, ${kind}: ${complaints.join('; ')}`);
      }
      expect(failed).toEqual([]);
    },
  );
});
