/** Bugs in the bootstrap with `--seeds`, which must never form a second cluster. */
export const seedBugs = [
  {
    name: 'seed-with-data-counted',
    breaks: 'safety',
    area: 'formation',
    wrong: 'The first seed counts whoever checks in, also a node with data or one that waits for another cluster.',
    scenario: 'seeds',
    edits: [{ at: 'Formation.counts', find: 'clusterId === own && seeds.some', replace: 'seeds.some' }],
  },
  {
    name: 'seed-waits-for-two-clusters',
    breaks: 'safety',
    area: 'formation',
    wrong: 'A node that the first seed counts enters another cluster that has a place for it.',
    test: {
      file: 'packages/server/test/core/node/node.test.ts',
      title: 'stores the cluster id from the first seed, and checks in with it until that seed names another',
    },
    edits: [
      {
        at: 'Joiner.#request',
        find: 'clusterId: known,',
        replace: 'clusterId: this.#local.contacts.decides(this.target) ? known : undefined,',
      },
    ],
  },
  {
    name: 'lone-node-does-not-listen',
    breaks: 'safety',
    area: 'formation',
    wrong: 'The emptied first node of a grown cluster forms a second cluster before a member can dial it.',
    test: {
      file: 'packages/server/test/core/node/node.test.ts',
      title: 'becomes a spare if a member dials it, and stays one after a restart',
    },
    edits: [{ at: 'Bootstrap.start', find: 'mayHaveMembers === true', replace: 'false' }],
  },
];
