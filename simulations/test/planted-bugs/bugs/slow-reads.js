/** Bugs that show only while reads of the state are slow. */

export const slowReadBugs = [
  {
    name: 'add-not-probed',
    breaks: 'safety',
    area: 'storage',
    wrong: 'The record that an add reads is not prefetched.',
    scenario: 'slow-reads',
    bound: 'its probe did not read',
    edits: [{ at: 'onKey', find: 'keys.probe(key, true, probe);', replace: 'return;' }],
  },
];
