import { describe, expect, it } from 'vitest';
import { fsyncP99Ms, NO_HISTORY, record } from '../../src/app/history.ts';
import type { ClusterView, Vitals } from '../../src/view/cluster-view.ts';

const vitals = (counts: Partial<Vitals>): Vitals => ({
  startedAtMs: 0,
  reads: [],
  writes: [],
  fsyncs: [],
  failures: 0,
  ...counts,
});

/** A node without counts is silent. */
function viewAt(takenAtMs: number, ...nodes: (Partial<Vitals> | undefined)[]): ClusterView {
  return {
    clusterId: 'c',
    seenFrom: { id: 1, address: '', state: 'member' },
    takenAtMs,
    epoch: 1,
    clusterVersion: 2,
    health: { level: 'healthy', sentence: '' },
    findings: [],
    nodes: nodes.map((counts, index) => ({
      id: index + 1,
      address: '',
      leads: 0,
      holds: 0,
      report: counts && { ageMs: 0, lag: 0, diskState: 'ok', vitals: vitals(counts) },
    })),
    groups: [],
    spares: [],
    events: [],
  };
}

const writeRates = (...views: ClusterView[]): (number | null)[] =>
  views.reduce(record, NO_HISTORY).samples.map(({ writesPerSecond }) => writesPerSecond);

describe('the history of views', () => {
  it('adds up the rates of the nodes and interpolates percentiles', () => {
    const views = [viewAt(0, { writes: [7] }, {}), viewAt(2000, { writes: [7, 0, 0, 60] }, { reads: [0, 0, 0, 40] })];
    expect(views.reduce(record, NO_HISTORY).samples.at(-1)).toEqual({
      atMs: 2000,
      writesPerSecond: 30,
      readsPerSecond: 20,
      failuresPerSecond: 0,
      medianMs: 1.5,
      p99Ms: 1.99,
    });
  });

  it('leaves out a node that has restarted or was silent', () => {
    expect(
      writeRates(
        viewAt(0, { writes: [0] }, { writes: [900] }, undefined),
        viewAt(1000, { writes: [10] }, { startedAtMs: 500, writes: [1] }, { writes: [5000] }),
      ),
    ).toEqual([null, 10]);
  });

  it('adds up the failures of the nodes, across a restart', () => {
    const views = [
      viewAt(0, { failures: 5 }, { failures: 900 }, {}),
      viewAt(1000, { failures: 8 }, { startedAtMs: 500, failures: 1 }, {}),
      viewAt(2000, { failures: 8 }, { startedAtMs: 500, failures: 5 }, {}),
    ];
    expect(views.reduce(record, NO_HISTORY).samples.map((sample) => sample.failuresPerSecond)).toEqual([null, 3, 4]);
  });

  it('skips a repeated view, leaves a gap after a pause, and restarts when the clock goes back', () => {
    const views = [0, 1000, 1000, 60_000, 61_000].map((atMs) => viewAt(atMs, { writes: [atMs] }));
    expect(writeRates(...views)).toEqual([null, 1000, null, 1000]);
    expect(writeRates(...views, viewAt(0, {}))).toEqual([null]);
  });

  it('keeps at most 300 samples and 10 readings', () => {
    const { samples, readings } = Array.from({ length: 400 }, (_, second) => viewAt(second * 1000, {})).reduce(
      record,
      NO_HISTORY,
    );
    expect([samples.length, readings.length]).toEqual([300, 10]);
  });

  it('computes the fsync p99 from recent fsyncs, or from all if none is recent', () => {
    const history = record(NO_HISTORY, viewAt(0, { fsyncs: [0, 0, 0, 100] }));
    expect(fsyncP99Ms(history, 1, vitals({ fsyncs: [100, 0, 0, 100] }))).toBeCloseTo(0.2475);
    expect(fsyncP99Ms(history, 1, vitals({ fsyncs: [0, 0, 0, 100] }))).toBeCloseTo(1.99);
  });
});
