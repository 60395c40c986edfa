/** Mutants of indexes: of the state machine's rules in docs/internals/indexes.md, of the sweep, and of settling. */

const chaos = (load) => ({
  file: 'packages/client/test/indexes/index-chaos.ci.test.ts',
  title: `indexes keep their invariants: ${load}`,
});
/** For a rule that matters only within a few milliseconds or in a rare state, which random runs seldom hit. */
const scripted = (title) => ({ file: 'packages/server/test/core/state/coordination/indexes.test.ts', title });
const swept = (title) => ({ file: 'packages/server/test/core/features/indexes/sweep.ci.test.ts', title });
const moved = (title) => ({ file: 'packages/client/test/indexes/not-ready.test.ts', title });

const declared = (title) => ({ file: 'packages/client/test/indexes/functions.ci.test.ts', title });

function mutant(name, wrong, test, ...edits) {
  const named = edits.map(([at, find, replace]) => ({ at, find, replace }));
  return { name, area: 'indexes', wrong, breaks: 'safety', test, edits: named };
}

export const indexBugs = [
  // The rules of the state machine.
  mutant('index-put-unmarked', 'Rule 1: a put that does not cover an index leaves no mark.', chaos('unaware'), [
    'IndexRules.#leavesOwnMark',
    'coverage === undefined || coverage.isPartial === true',
    'coverage?.isPartial === true',
  ]),
  mutant('index-removal-keeps-list', 'Rule 2: the removal of a record releases no entry.', chaos('covered'), [
    'IndexRules.#changeRecord',
    'return this.#replaceList(index, key, []);',
    'return [];',
  ]),
  mutant('index-put-keeps-list', 'Rule 2: a covering put does not replace the entry list.', chaos('covered'), [
    'IndexRules.#changeRecord',
    'coverage === undefined || coverage.isKept',
    'true',
  ]),
  mutant(
    'index-put-keeps-mark',
    "Rule 2: a covering put leaves the record's mark.",
    scripted('go at the revision of a covering put, which removes the mark'),
    ['IndexRules.#changeRecord', 'this.#indexes.unmark(index, key, key);', ';'],
  ),
  mutant(
    'index-cover-keeps-list',
    'Rule 2: the operation cover does not replace the entry list.',
    scripted('replaces the list and removes the mark, but keeps the version'),
    ['IndexRules.#operate', 'this.#replaceList(index, key, operation.entries)', '[]'],
  ),
  mutant('index-release-ignores-holder', 'Rule 3: a released entry is deleted, whomever it names.', chaos('covered'), [
    'ReleasedEntries.dispose',
    'found === undefined || !equalBytes(found.value, holder)',
    'found === undefined',
  ]),
  mutant('index-remote-entry-forgotten', 'Rule 3: an entry in another partition becomes no orphan.', chaos('covered'), [
    'ReleasedEntries.dispose',
    '!isLocal || this.#isLocked(entry)',
    'this.#isLocked(entry)',
  ]),
  mutant(
    'index-release-ignores-lock',
    'Rule 3: an entry that an intent has locked is deleted.',
    scripted('become orphans if one is locked'),
    ['ReleasedEntries.dispose', '!isLocal || this.#isLocked(entry)', '!isLocal'],
  ),
  mutant(
    'index-release-ignores-restore',
    'Rule 3: a released entry is deleted during a restore.',
    scripted('become orphans during a restore, which the sweep may not delete yet'),
    ['Keyspace.#deleterAt', 'this.restore.isUnfinished', 'false'],
  ),
  mutant('index-lost-entry-unmarked', 'Rule 4: the record of a destroyed entry gets no mark.', chaos('damage'), [
    'IndexRules.#handoversOf',
    'add(before, false);',
    ';',
  ]),
  mutant(
    'index-given-entry-unmarked',
    'Rule 5: an uncovered put of an entry marks no record.',
    scripted('marks its holders: 2'),
    ['IndexRules.#handoversOf', 'add(after, true);', ';'],
  ),
  mutant(
    'index-given-entry-unlisted',
    "Rules 4 and 5: an entry that needs no mark does not join its record's list.",
    scripted('joins the list of a record that the same command marks, and so ends with it'),
    ['IndexRules.apply', '!this.#relist(handover)', 'false'],
  ),
  mutant(
    'index-stays-verified',
    'An index stays verified after a fence or a recovery.',
    scripted('is no longer verified after a recovery, or without its marker'),
    ['IndexTable.distrustAll', ', isVerified: false', ''],
  ),
  mutant(
    'index-intent-unannounced',
    'An intent leaves its marks only when it finishes.',
    scripted('leaves its marks when it prepares, so that no query waits: 0'),
    ['IndexRules.announce', 'this.#inIndexes(keyChanges)', '[]'],
  ),

  // The sweep.
  mutant('sweep-ignores-holder', 'The sweep deletes an entry that another record has taken.', chaos('covered'), [
    'Transaction.#indexStep',
    'found !== undefined && equalBytes(found.value, operation.holder)',
    'found !== undefined',
  ]),
  mutant(
    'sweep-ignores-listing',
    'The sweep deletes an entry that its record has listed again.',
    scripted('ends when its record lists the entry again'),
    ['passesIndexCheck', 'indexes.hasOrphan(index, check.key, check.entry)', 'true'],
  ),
  mutant(
    'sweep-ignores-marks',
    'The sweep deletes an orphan whose record was marked meanwhile.',
    scripted('returns to the list only of a marked record'),
    ['passesIndexCheck', '!indexes.isMarked(index, check.key)', 'true'],
  ),
  mutant(
    'sweep-ignores-records',
    'The sweep drops the marks of records that exist.',
    chaos('unaware'),
    ['SweepPass.#dropMarksOf', 'yield* this.#absentAmong(page.marks, ({ record }) => record)', 'page.marks'],
    ['cleanupOfMark', "{ type: 'version', key: record, version: 0 }", 'undefined'],
  ),
  mutant(
    'sweep-keeps-registration',
    'The sweep does not end a registration whose marker is gone.',
    swept('ends in all 4 partitions, with its lists, marks and orphans'),
    ['SweepPass.#lostMarkers', '!hasMarker &&', 'false &&'],
  ),

  // Settling.
  mutant('look-up-unsettled', 'A look-up does not settle.', chaos('unaware'), [
    'LookUp.catchUp',
    'await this.#settle();',
    ';',
  ]),
  mutant('look-up-forgets-duplicates', 'A look-up ignores the records that stayed marked.', chaos('unaware'), [
    'Settled.candidates',
    'this.#unrepaired.values()',
    '[]',
  ]),
  mutant('claim-unsettled', 'A claim of a unique value ignores the marked records.', chaos('unaware'), [
    'settle',
    '[...entries, ...lookUp.takeCandidates()]',
    'entries',
  ]),
  mutant(
    'look-up-unscanned',
    'A look-up relies on an index that is not ready.',
    {
      file: 'packages/client/test/indexes/not-ready.test.ts',
      title: 'is noticed by a scan during which the index is dropped',
    },
    ['LookUp.scanAfter', 'this.#add(leads);', ';'],
  ),
  mutant(
    'claim-trusts-first-read',
    'A claim relies on its first read of the entry, although a newer mark has come.',
    {
      file: 'packages/client/test/indexes/covering-writes.ci.test.ts',
      title: 'refuses a value whose holder is repaired, and loses its entry again in pass 2',
    },
    ['LookUp.catchUpDuring', '!this.#hasMetNewMarks', 'true'],
  ),
  mutant('direct-put-ignores-marks', 'A put in one request does not check for newer marks.', chaos('unaware'), [
    'DirectPuts.plan',
    'known && (state !== undefined && state.since === since ? state.newestMark : 0)',
    'undefined',
  ]),
  mutant('repair-ignores-version', 'A repair covers a record that has changed since it was read.', chaos('unaware'), [
    'RepairPlanner.plan',
    'this.#checks.push(unchanged(this.#fullKey, stored));',
    '',
  ]),

  // Scans in place of an index that is not ready.
  mutant(
    'scan-without-snapshot',
    'A scan for a unique value reads no snapshot.',
    moved('during every scan cannot be claimed'),
    ['ScanQueue.#showSnapshot', 'snapshot: true', 'snapshot: false'],
  ),
  mutant('scan-ignores-writes', 'A small bucket is never read again.', chaos('unready'), [
    'ScanQueue.#run',
    'await KeySource.use(context, { timeoutMs }, (source) => readIfQuiet(source, index.format))',
    'await Array.fromAsync((await KeySource.open(context, { timeoutMs })).records(index.format))',
  ]),
  mutant('get-rereads-scanned-holder', 'A get reads the holder again that a scan has seen.', chaos('unready'), [
    'LookUp.recordOf',
    'seen !== undefined',
    'false',
  ]),

  // Puts that keep their entries.
  mutant(
    'kept-put-removes-mark',
    "Rule 2: a put that keeps its entries removes the record's mark.",
    scripted('renews the mark of a marked record, also as an intent'),
    ['IndexRules.#leavesOwnMark', 'this.#indexes.isMarked(index, key)', 'false'],
  ),
  mutant(
    'build-skips-changed-record',
    'A build leaves a record to the writer that has changed it.',
    {
      file: 'packages/client/test/indexes/reindex.ci.test.ts',
      title: 'repairs a record that an update changes meanwhile without naming its entries',
    },
    ['RepairPlanner.#planOfChanged', 'this.#repair.marks === undefined', 'false'],
  ),

  // Functions and copies.
  mutant(
    'copy-joined-uncompared',
    'A new text of a function shares a copy whose entries differ.',
    declared('with 1 partitions a function that omits more records counts right, and gets its own copy'),
    ['EntryComparison.agrees', 'this.#differences.isEmpty', 'true'],
  ),
  mutant(
    'value-unclaimed-in-other-copies',
    'A writer of a unique value does not claim it in the copies of other functions.',
    chaos('changed'),
    ['claimKeysOf', 'placement.otherMarkers', '[]'],
  ),

  // Migrations.
  mutant('migration-ignores-ledger', 'A batch of a migration does not check the ledger.', chaos('migrate'), [
    'MigrationPass.#commitAtOnce',
    '[this.#ledger.check()]',
    '[]',
  ]),
  mutant('migration-repeats-step', 'A migration runs a step on a record that the step has passed.', chaos('migrate'), [
    'MigrationPass.#writeOf',
    '!this.#ledger.hasPassed(name, key)',
    'true',
  ]),
];
