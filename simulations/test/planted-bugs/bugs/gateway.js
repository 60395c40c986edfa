/** Mutants of the Redis gateway's transactions, and of the direct reads that they use. */

const chaos = {
  file: 'packages/redis/test/gateway-chaos.ci.test.ts',
  title: 'Redis clients see a serial order under faults',
};
const atNode = (title) => ({ file: 'packages/server/test/core/node/direct-reads.test.ts', title });
const atGateway = (title) => ({ file: 'packages/redis/test/direct-reads.ci.test.ts', title });

function mutant(name, wrong, at, find, replace, test = chaos) {
  return { name, area: 'gateway', wrong, breaks: 'safety', test, edits: [{ at, find, replace }] };
}

export const gatewayBugs = [
  // Commits.
  mutant(
    'gateway-commit-checks-writes-only',
    'A commit checks only the versions of the keys that it writes.',
    'Committer.#commit',
    'used.concat(slackKeys)',
    'used.filter((key) => changes.some((change) => change.key === key))',
  ),
  mutant(
    'gateway-commit-trusts-absence',
    'A commit does not check the keys that were absent.',
    'Committer.#commit',
    'used.concat(slackKeys)',
    'used.filter((key) => values.get(key) !== undefined)',
  ),

  // Outcomes that write nothing.
  mutant(
    'gateway-reads-unvalidated',
    'An outcome that writes nothing is not validated.',
    'validateEnding',
    'await reader.settle(used, withTtl, mayPause)',
    'undefined',
  ),
  mutant(
    'gateway-errors-unvalidated',
    'The reads of a script that ends in an error are not validated.',
    'validateEnding',
    'await reader.settle(used, withTtl, mayPause)',
    "ending.replies?.some((reply) => reply.startsWith('-')) ? undefined : await reader.settle(used, withTtl, mayPause)",
  ),
  mutant(
    'gateway-trusts-residents',
    'The validation does not compare the version of a resident value.',
    'validate',
    '({ version }, at) => after[at]?.found?.version === version',
    '({ version, read }, at) => (!read && version !== undefined) || after[at]?.found?.version === version',
  ),
  mutant(
    'gateway-absence-unbounded',
    'A key that is absent before and in the validating round counts as absent in between.',
    'stayedAbsent',
    'store.parts.areSteady(before, after)',
    'true',
  ),
  mutant(
    'gateway-reads-overdue-key',
    'An ordinary read of a gateway does not wait for a due tick.',
    'ReadQueue.#serveRead',
    'now.needsTick === true',
    'false',
  ),

  // Direct reads.
  mutant(
    'direct-read-counts-as-linearizable',
    'Direct reads of one partition at one revision are not validated.',
    'isLinearizable',
    '&& !isDirect(read)',
    '',
  ),
  mutant(
    'direct-read-of-deposed-leader',
    'The validation reads directly although no quorum has confirmed the leader.',
    'readAgain',
    '&& confirmed.has(again.group)',
    '',
  ),
  mutant(
    'direct-read-ignores-intent',
    'A direct read returns the old value of a key that an intent writes.',
    'DirectReader.read',
    'intent === undefined',
    'intent === undefined || decisionOf(intent) === undefined',
  ),
  mutant(
    'direct-read-of-undecided-intent',
    'A direct read returns the write of an intent that may still abort.',
    'DirectReader.read',
    'decisionOf(intent)',
    'intent.base',
  ),
  mutant(
    'direct-read-of-overdue-key',
    'A direct read returns a key whose tick is due.',
    'DirectReader.#readStored',
    'now.needsTick === true',
    'false',
  ),
  mutant(
    'direct-read-confirmed-by-later-ballot',
    'A leader that was deposed and elected again confirms its earlier reads.',
    'DirectReads.confirm',
    '&& reply.served.ballot === served.ballot',
    '',
    atNode('confirms a leader only with a quorum'),
  ),
  mutant(
    'direct-read-without-rights',
    "A direct read does not check the caller's rights.",
    'DirectReads.read',
    "!this.#host.access.allows(this.#credential, { type: 'group', forward: false, request })",
    'false',
    atNode("reads a key only with the caller's rights"),
  ),
  mutant(
    'direct-read-of-slow-disk',
    'A direct read blocks the event loop while the disk is slow.',
    'ReadScheduler.tryNow',
    '|| this.#storage.isSlow === true',
    '',
    atNode('declines at a follower, for an invalid key, and while the disk reads slowly'),
  ),
  mutant(
    'direct-reads-unmetered',
    "Direct reads do not count against the turn's bytes.",
    'ReadScheduler.tryNow',
    'result?.found?.value.length ?? 0',
    '0',
    atNode("declines once the turn's bytes are spent, until the next turn"),
  ),
  mutant(
    'stale-direct-read-takes-script-lock',
    "A conflict that a deposed leader's state has caused makes scripts take their lock.",
    'Reader.wasDeposed',
    '!reads.every(({ group }) => confirmed.has(group))',
    'false',
    atGateway('takes no script lock because of it'),
  ),
  mutant(
    'direct-read-outside-session',
    'A write may get a lower version than a key that its caller has read directly.',
    'inSessionOf',
    'parts.goBeyond(read.latestRevision)',
    'parts.goBeyond(0)',
    atGateway('gives a write a higher version than everything that its caller has read directly'),
  ),
];
