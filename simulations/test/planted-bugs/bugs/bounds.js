/** Mutants that each violate one bound of one scenario, rather than a checker. */

/** Only the complaint about the mutant's bound counts as a catch. */
const outOfBound = (name, wrong, scenario, bound, area, ...edits) => ({
  name,
  breaks: 'liveness',
  area,
  wrong,
  scenario,
  bound,
  edits,
});

export const boundBugs = [
  outOfBound(
    'cluster-named-after-its-node',
    'A node that enters a cluster takes its own name for that of the cluster.',
    'formation',
    'nodes are of',
    'formation',
    {
      at: 'NodeCore.#enter',
      find: 'assignId(layout.clusterId, node)',
      replace: 'assignId(this.#local.identity.instance, node)',
    },
  ),
  outOfBound(
    'every-node-is-the-first',
    'A node that enters a cluster takes itself for the first one.',
    'formation',
    'two nodes have the same id',
    'formation',
    { at: 'NodeCore.#enter', find: 'assignId(layout.clusterId, node)', replace: 'assignId(layout.clusterId, 1)' },
  ),
  {
    name: 'state-flushed-late',
    breaks: 'safety',
    area: 'storage',
    wrong: 'What was applied is written to the state storage after 3 s.',
    scenario: 'steady-load',
    bound: 'replicas differ',
    edits: [{ at: 'defaultTimings', find: 'flushIntervalMs: 500', replace: 'flushIntervalMs: 3000' }],
  },
  {
    name: 'addition-answers-with-what-was-before',
    breaks: 'safety',
    area: 'session',
    wrong: 'An addition answers with the value that it found.',
    scenario: 'chaos-3',
    edits: [
      {
        at: 'basicCommands',
        find: "return { type: 'added', version, value };",
        replace: "return { type: 'added', version, value: before };",
      },
    ],
  },
  {
    name: 'long-session-record-loses-a-byte',
    breaks: 'safety',
    area: 'session',
    wrong: 'The record of a session with many replies lacks its last byte.',
    scenario: 'restart-of-all',
    edits: [
      {
        at: 'sessionRecords',
        find: 'writer.uint(session.owner);',
        replace: 'writer.uint(session.owner);\nif (writer.length > 21) writer.truncate(writer.length - 1);',
      },
    ],
  },
];
