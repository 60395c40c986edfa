/**
 * The mutants that an invariant must stop at their cause. Each is tried twice: under its own name outside strict mode,
 * where a checker must catch it, and as `NAME-stopped` in strict mode, where the run must end with this violation.
 */
const INVARIANTS = {
  'put-passes-intent': 'nothing changes a key that an intent has locked',
  'locked-key-expires': 'nothing changes a key that an intent has locked',
  'locked-lease-expires': 'nothing ends a lease that an intent has locked',
  'shared-locks-ignored': 'nothing changes a key that an intent has locked',
  'watermark-not-raised': 'an aborted attempt is below the watermark',
  'intent-not-stored': 'pending changes belong to an open intent',
  'one-holder-too-many': 'only the first claims of a lock get its permits',
  'reply-not-remembered': 'a session keeps the reply of an executed command',
  'log-time-starts-again': 'a session was last used between its opening and now',
  'history-floor-not-raised': "the history's floor covers what it has dropped",
  'trimmed-before-durable': 'an entry is dropped only after its effects are durable',
};

export function stoppedByInvariants(bugs) {
  return Object.entries(INVARIANTS).map(([name, invariant]) => {
    const bug = bugs.find((each) => each.name === name);
    if (bug === undefined) throw new Error(`there is no mutant ${name}`);
    const bound = `violates an invariant: ${invariant}`;
    return { ...bug, name: `${name}-stopped`, area: 'invariants', isStrict: true, bound, test: undefined };
  });
}
