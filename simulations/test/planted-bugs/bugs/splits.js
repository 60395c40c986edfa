/** Mutants of a split: the checks of a request's count, the shadows, the cut, and the client's rerouting. */

const split = { area: 'splits', breaks: 'safety', scenario: 'chaos-splits' };

export const splitBugs = [
  {
    ...split,
    name: 'count-checked-at-admission',
    wrong: "A group compares a write's count of partitions with its own when it admits the write, and not again.",
    edits: [
      { at: 'GroupState.#execute', find: 'splits === this.#splits ||', replace: 'true ||' },
      { at: 'Cuts.judge', find: "return 'outdated';", replace: "return { code: 'wrong-group', message: '' };" },
    ],
  },
  {
    ...split,
    name: 'count-checked-before-session',
    wrong: 'A group refuses a write of an earlier count without asking its session whether it has run.',
    edits: [
      {
        at: 'GroupState.#applyCommand',
        find: 'if (session === 0)',
        replace: 'if (session === 0 || splits !== this.#splits)',
      },
    ],
  },
  {
    ...split,
    name: 'read-of-any-count',
    wrong: 'A group answers a read that was routed before its cut.',
    edits: [{ at: 'ReadQueue.#serveRead', find: '!this.#state.hasKeysOf(request)', replace: 'false' }],
  },
  {
    ...split,
    name: 'flush-skips-shadows',
    wrong: 'Only the flush of the cut reaches the shadows.',
    edits: [
      {
        at: 'mirrored',
        find: 'divide(flush.records, host)',
        replace: 'divide(isCutFlush(flush) ? flush.records : [], host)',
      },
    ],
  },
  {
    ...split,
    name: 'shadows-miss-tombstones',
    wrong: "A flush keeps its tombstones from the parent's shadows.",
    edits: [
      {
        at: 'divide',
        module: 'split/mirror',
        find: 'divided.add(record)',
        replace: 'record.isRemoved ? [] : divided.add(record)',
      },
    ],
  },
  {
    ...split,
    name: 'cut-in-two-commits',
    wrong: "The cut's flush is committed before the shadows replace the parent.",
    edits: [
      {
        at: 'mirrored',
        find: 'change = isCutFlush(flush) ?',
        replace: `if (isCutFlush(flush)) yield { type: 'write', records: flush.records, shadows: extension(last) };
          change = isCutFlush(flush) ?`,
      },
    ],
  },
  {
    ...split,
    name: 'cut-ignores-intents',
    wrong: 'A group is cut while it has intents.',
    scenario: 'chaos-splits-transactions',
    edits: [
      { at: 'GroupState.cutIn', find: 'this.coordination?.intents.size === 0', replace: 'true' },
      { at: 'Cuts.proposal', find: 'coordination?.intents.size !== 0', replace: 'false' },
    ],
  },
  {
    ...split,
    name: 'children-in-configuration-0',
    wrong: 'Children start in configuration 0, so a replica that was opened empty votes.',
    scenario: 'missed-splits',
    edits: [
      { at: 'GroupState.#recordsAtCut', find: 'number: 1', replace: 'number: 0' },
      { at: 'commitSplit', find: 'configuration: 1', replace: 'configuration: 0' },
    ],
  },
  {
    ...split,
    name: 'children-at-revision-0',
    wrong: 'The revision of a child starts at 0, so versions and fencing tokens fall.',
    edits: [
      {
        at: 'GroupState.#recordsAtCut',
        find: 'yield installedRecord(',
        replace: "yield encodeRecord(positionRecord, '', { ...this.applied, revision: 0 }); yield installedRecord(",
      },
    ],
  },
  {
    ...split,
    name: 'home-omits-new-parts',
    wrong: "A lease's home does not list the parts that a cut copies, so no renewal reaches them.",
    scenario: 'chaos-splits-coordination',
    edits: [
      { at: 'divideLease', find: 'heir !== group && needed.has(heir)', replace: 'false' },
      { at: 'divideLease', find: 'copiesOf(link, division)', replace: 'link' },
    ],
  },
  {
    ...split,
    name: 'unanswered-write-rerouted',
    wrong: 'After a split, the client sends a write that may have run to its new group, in a new session.',
    edits: [
      { at: 'ClientCore', find: 'isOutdated && !mayBeApplied(task)', replace: 'isOutdated' },
      // Otherwise the client fails the write, as it does whenever a write that may have run loses its session.
      {
        at: 'Tasks.restart',
        find: 'task.place = undefined;',
        replace: 'task.place = undefined; task.maybeApplied = false;',
      },
    ],
  },
  {
    ...split,
    name: 'scan-adopts-new-count',
    wrong: 'A scan that listed the groups before a split asks them under the new count.',
    bound: 'sweep:',
    edits: [{ at: 'ClientCore.#admit', find: 'call.address?.splits ?? splitsOf(layout)', replace: 'splitsOf(layout)' }],
  },
  {
    ...split,
    name: 'cut-overwrites-child',
    wrong: 'The cut replaces the state of a child that the node has already.',
    scenario: 'replayed-splits',
    edits: [{ at: 'promotion', find: 'host.has(group)', replace: 'false' }],
  },
  {
    ...split,
    name: 'learner-votes-in-child',
    wrong: 'A node that has lost its data votes in the children of a split that its layout lacked.',
    scenario: 'chaos-splits-learners',
    edits: [{ at: 'learningUnder', find: 'children.length === 0', replace: 'true' }],
  },
];
