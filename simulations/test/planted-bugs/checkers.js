/** Identifies the check that produced a complaint, by the complaint's text. */
const checkers = [
  [/^violation:/, 'linearizability'],
  [/^unknown:/, 'linearizability, no verdict'],
  [/read your writes|monotonic|writes follow reads/, 'session guarantees'],
  [/^counter .* (lost|too often|not a count)/, 'exactly-once count'],
  [/^group \d+: n\d+ decided/, 'log agreement'],
  [/^group \d+: configuration /, 'chain of configurations'],
  [/^placement:/, 'placement'],
  [/^position \d+ is .* and, on|was lost at/, 'log agreement'],
  [/^logs do not match|both lead term|leads term \d+ and lacks/, 'log agreement'],
  [/the decided index of n\d|undecides/, 'decided index'],
  [/acknowledged without a majority$|as if it had all that this one had$/, 'acknowledged by a majority'],
  [/is decided but on \d+ disks only|is not on its disk/, 'durability'],
  [/^members differ|which nobody had written/, 'convergence'],
  [/^not sequentially consistent|^nobody wrote what was seen/, 'sequential consistency'],
  [/^stale read|^operation \d+ saw/, 'linearizability'],
  [/^replicas differ|^group \d+: after \d+ entries/, 'equal replicas'],
  [/^(a|the) \w+ read of|^no order of all writes/, 'consistency levels'],
  [/^watch of /, 'watch events'],
  [/^division:/, 'division at a cut'],
  [/^early vote:/, 'votes in children'],
  [/^sweep:/, 'scans across splits'],
  [/^the quota/, 'quotas'],
  [/^history of /, 'history reads'],
  [/^purged value:/, 'erasure'],
  [/^stalled watch of /, 'stalled watches'],
  [/^early expiry:/, 'early expiry'],
  [/^late expiry:/, 'late expiry'],
  [/^downtime not counted:|^excessive credit:/, 'downtime'],
  [/^expired data:/, 'expired data'],
  [/^lock \S+:/, 'locks'],
  [/^not serializable:/, 'strict serializability'],
  [/^not atomic:/, 'atomicity'],
  [/^broken invariant:/, 'invariants of applications'],
  [/^left behind:/, 'leftover intents'],
  [/^threw InvariantViolation/, "the node's invariants"],
  [/^threw /, 'an exception'],
  [/^n\d+ is not back: (?!down)/, 'unexplained damage'],
  [/^n\d+ is not back/, 'every node is back'],
  [/^sum /, 'sums'],
  [/^there are \d+ clusters/, 'one cluster'],
  [/while a partial partition stayed/, 'latency in a partial partition'],
  [
    /^a (get|put|cas|cas-version|delete|add) of \S+ (ended|was given up|was taken|took \d+ requests)/,
    'deadlines and refusals',
  ],
  [/^\d+ operations ended early/, 'deadlines and refusals'],
  [/^no new leader|decisions resumed|leaders?: | new leaders|leader changed|still leads|deposed/, 'elections'],
  [/^no progress|did not form|did not come back|not served|has no leader/, 'progress'],
  [/has not answered/, 'forgotten requests'],
  [/frames per ms/, 'message storms'],
  [/^no .* did anything/, 'faults without effect'],
  [
    /^only \d.*(definite result|needed|overlap)|^only [\d.]+ % of|^no (operation|read|decided entry)/,
    'enough happened',
  ],
  [/still open|could not be read/, 'answered operations'],
];

/**
 * The checkers' names. `unknown` is omitted, because it only means that the linearizability search ran out of steps.
 */
export const checkerNames = [...new Set(checkers.map(([, name]) => name))].filter(
  (name) => !name.includes('no verdict'),
);

export function checkerOf(complaint) {
  return checkers.find(([pattern]) => pattern.test(complaint))?.[1] ?? "the scenario's own";
}

/** The checkers that complained, without repetition. */
export function checkersOf(complaints) {
  return [...new Set(complaints.map(checkerOf))];
}

const livenessCheckers = [
  'elections',
  'progress',
  'placement',
  'stalled watches',
  'late expiry',
  'leftover intents',
  'every node is back',
  'forgotten requests',
  'message storms',
  'faults without effect',
  'enough happened',
  'answered operations',
  'deadlines and refusals',
  'latency in a partial partition',
  "the scenario's own",
];

/** Whether a complaint of the checker fits a bug that breaks 'safety' or 'liveness'. */
export function fits(checker, breaks) {
  return livenessCheckers.includes(checker) === (breaks === 'liveness');
}
