/**
 * Mutants of the checkers, each of which makes a checker miss one kind of violation. They need no simulation. A mutant
 * is caught if it accepts one of the inputs in simulations/test/checkers/known-bad.ts.
 */

const blind = (name, wrong, at, find, replace) => ({ name, wrong, edits: [{ at, find, replace }] });

export const checkerMutants = [
  // The order of a key's operations.
  blind(
    'real-time-not-kept',
    'An operation may take effect after it has returned.',
    'eventsOf',
    'at[2 * n + 1] = call.returnedAt;',
    'at[2 * n + 1] = Infinity;',
  ),
  blind(
    'any-later-version-read',
    'A read may show a later version than that of the write it sees.',
    'accept',
    'state.exact ? step.needVersion !== floor : step.needVersion < floor',
    'step.needVersion < floor',
  ),
  blind(
    'version-given-twice',
    'Two writes may have the same version.',
    'accept',
    '(step.nextVersion === floor && !step.mayRepeatVersion)',
    'false',
  ),
  blind(
    'absent-counts-as-present',
    'What needs a value may find none.',
    'meetsValue',
    '(step.needValue === PRESENT && value !== ABSENT)',
    'step.needValue === PRESENT',
  ),
  blind(
    'unknown-write-never-used-up',
    'A write of unknown outcome may take effect again and again.',
    'OptionalWrites.use',
    'this.usedOf(write) + 1',
    'this.usedOf(write)',
  ),
  blind(
    'unknown-write-before-it-is-asked',
    'A write of unknown outcome may take effect before it was asked for.',
    'OptionalWrites.#isAvailable',
    '(invokedAt[this.usedOf(write)] ?? Infinity) < barrier',
    'this.usedOf(write) < invokedAt.length',
  ),
  blind(
    'one-sound-key-is-enough',
    'A history is linearizable if one of its keys is.',
    'checkHistory',
    "results.filter(({ verdict }) => verdict === 'violation')",
    "results.every(({ verdict }) => verdict === 'violation') ? results : []",
  ),
  // Session guarantees.
  blind(
    'own-writes-forgotten',
    'A client need not see what it wrote.',
    'checkCall',
    "expect('read your writes', seen, session.written, false);",
    '',
  ),
  blind(
    'reads-go-back',
    'A client may read an earlier version than it has read before.',
    'checkCall',
    "expect('monotonic reads', seen, session.read, false);",
    '',
  ),
  blind(
    'write-at-an-old-version',
    'A write may have the version of an earlier one.',
    'checkCall',
    'version === earlier.version && !isNew',
    'version === earlier.version',
  ),
  // Counters and sums.
  blind(
    'lost-increment-accepted',
    'A counter may lack an increment that was acknowledged.',
    'exactlyOnceComplaints',
    'final < acknowledged',
    'final < acknowledged - 1',
  ),
  blind(
    'unknown-increment-counts-twice',
    'An increment of unknown outcome may count twice.',
    'countIncrements',
    'count.indeterminate++',
    'count.indeterminate += 2',
  ),
  blind(
    'sum-given-twice',
    'Two additions may give the same sum.',
    'twice',
    "kind === 'add' && seen.has(value)",
    'false',
  ),
  blind(
    'stale-sum-accepted',
    'A sum may be read that is older than what was answered before.',
    'backwards',
    'earliest.returned < call.invoked',
    "earliest.returned < call.invoked && call.kind === 'add'",
  ),
  blind(
    'unexplained-sum-accepted',
    'A sum may grow without an addition.',
    'sumComplaints',
    '...unexplained(name, told, unknown)',
    '',
  ),
  // Logs and states.
  blind(
    'own-log-not-compared',
    'A replica may decide something else where it was the first.',
    'DecidedLogs.note',
    'log.hashes[index] !== hash >>> 0',
    'log.hashes[index] !== hash >>> 0 && owner !== process + 1',
  ),
  blind(
    'long-log-forgets-its-beginning',
    'What was decided is forgotten when the log grows.',
    'GroupLog.grow',
    'this.owners.set(owners);',
    '',
  ),
  blind(
    'decided-index-may-fall',
    'A decided index may fall by one.',
    'DecidedLogs.progress',
    '!(decidedIndex >= last.decidedIndex)',
    '!(decidedIndex >= last.decidedIndex - 1)',
  ),
  blind(
    'states-not-compared',
    'Replicas with the same entries may have different states.',
    'stateComplaints',
    'first.stateHash !== state.stateHash',
    'first.process === state.process && first.stateHash !== state.stateHash',
  ),
  blind(
    'lone-replica-is-equal',
    'A group that shows one replica has equal ones.',
    'differingGroups',
    'processes.size < replicasMin',
    'replicas.length < replicasMin',
  ),
  // Single operations, and how many there were.
  blind(
    'late-answer-accepted',
    'An operation may end twice as long after its deadline as it may.',
    'LATE_MS_MAX',
    '50',
    '100',
  ),
  blind(
    'early-end-accepted',
    'A client may give up before the deadline.',
    'operationComplaint',
    'tookMs < timeoutMs - EARLY_MS_MAX',
    'tookMs > timeoutMs + LATE_MS_MAX',
  ),
  blind(
    'any-outcome-accepted',
    'An error may say anything of what became of its command.',
    'operationComplaint',
    'error.outcome !== outcome',
    'false',
  ),
  blind(
    'unanswered-calls-not-counted',
    'What was never answered is not asked for either.',
    'vacuityComplaints',
    'calls === 0 ? 0 : ok / calls',
    'ok > 0 ? 1 : 0',
  ),
  blind(
    'lone-operation-overlaps',
    'An operation that runs alone overlaps another one.',
    'overlapOf',
    'running > 1) overlapping',
    'running > 0) overlapping',
  ),
  // Reads at consistency levels.
  blind(
    'old-linearizable-read-accepted',
    'A linearizable read may lack a write that was acknowledged before it.',
    'checkLevels',
    "call.level === 'linearizable' ? 0 :",
    '',
  ),
  blind(
    'any-age-accepted',
    'A bounded read may be of any age.',
    'checkLevels',
    "call.level === 'bounded' ? call.ageMsMax : Infinity",
    'Infinity',
  ),
  blind(
    'session-may-go-back',
    'A session may read what was before something that it has seen.',
    'checkLevels',
    'keepsSession.has(call.level)',
    'false',
  ),
  blind(
    'invented-value-accepted',
    'A read may show what nobody has written.',
    'checkLevels',
    '!order.hasWritten(call)',
    'false',
  ),
  blind(
    'cause-of-a-cause-forgotten',
    'Who sees a write need not see what its client had seen of others.',
    'learn',
    'numbers[client] = number;',
    ';',
  ),
  blind(
    'sequential-read-after-the-next-write',
    'A sequential read may come after the write that replaced what it saw.',
    'checkSequential',
    'precedence.add(entry, ofKey[next]);',
    '',
  ),
  // Convergence.
  blind(
    'members-may-differ',
    'Members may end with different values.',
    'finalComplaints',
    'other !== undefined',
    'false',
  ),
  blind(
    'last-write-may-be-missing',
    'What was written last may be missing everywhere.',
    'finalComplaints',
    'first.version >= latest',
    'true',
  ),
  blind(
    'any-value-converges',
    'A member may answer with a value of its own.',
    'convergenceComplaints',
    'if (put !== undefined && put.invokedAt <= call.returnedAt)',
    '',
  ),
];
