/** Bugs that show only while reads of the state are slow. */

function mutant(name, wrong, at, find, replace, more) {
  const edits = [{ at, find, replace }];
  return { name, wrong, area: 'storage', breaks: 'liveness', scenario: 'slow-reads', edits, ...more };
}

export const slowReadBugs = [
  mutant(
    'cold-write-enters-log',
    'A leader proposes a write whose records are cold, so later entries wait for its reads.',
    'ColdWrites.#probe',
    'held.prefetcher.prefetch(() => this.#state.probe([held.command]))',
    'true',
    { bound: 'an operation on a cached key took' },
  ),
  mutant(
    'hanging-read-leads',
    'A node goes on leading while one of its reads hangs.',
    'DiskFitness.onHeartbeatRound',
    'this.#ifStalled(stateStorage.longestLoadMs)',
    'undefined',
    { bound: 'still leads' },
  ),
  mutant(
    'slow-reader-leads-again',
    'A node forgets a stalled read, however long its probes take.',
    'ReadStalls.onSecond',
    'durationMs > FAST_MS',
    'false',
    {
      scenario: undefined,
      test: {
        file: 'simulations/test/slow-disk.test.ts',
        title: 'after a stalled read, a node is slow by status and metric, and leads nothing until it reads fast again',
      },
    },
  ),
  mutant(
    'add-not-probed',
    'The record that an add reads is not prefetched.',
    'onKey',
    'keys.probe(key, true, probe);',
    'return;',
    { breaks: 'safety', bound: 'its probe did not read' },
  ),
];
