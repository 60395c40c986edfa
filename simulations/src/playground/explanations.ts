/** What each kind of message is for, in a sentence. */
import type { Part, PartKind } from '@kvorum/report';

const BY_KIND: Readonly<Record<PartKind, string>> = {
  prepare: 'A candidate asks the others to ignore all lower ballots.',
  promise: 'A node promises to ignore lower ballots, and sends the entries that the candidate lacks.',
  'prepare-request': 'A node that has missed messages asks the leader to synchronize it again.',
  'ask-pre-vote': 'A node checks whether it could win, before it disturbs the others with a new term.',
  'pre-vote': 'A node would vote for the asker: it has no leader, and its own log is not newer.',
  'ask-vote': 'A candidate asks for votes in a new term.',
  vote: 'A node casts its only vote of this term.',
  'accept-sync': "The leader makes a follower's log equal to its own.",
  accept: 'The leader asks the followers to append entries to their logs.',
  accepted: 'A follower has the entries on its disk. They are decided once a majority has.',
  decide: 'The leader tells the followers which entries are decided. They note that together with their next work.',
  append: 'The leader asks the followers to append entries to their logs.',
  appended: 'A follower has the entries on its disk. They are committed once a majority has.',
  commit: 'The leader tells the followers which entries are committed.',
  write: 'A node broadcasts a write with its logical timestamp.',
  clock: 'A node reports its logical clock. A write takes effect once every clock has passed it.',
  snapshot: 'A node that lacks part of the log gets a snapshot of the state instead.',
  'read-check': 'Before it serves a read, the leader checks that a majority still follows it.',
  'read-checked': 'A follower confirms that it knows no newer leader.',
  query: 'A node asks the replicas for their latest version of a key.',
  found: 'A replica reports its latest version of the key.',
  'prepare-key': 'A proposer asks the replicas to ignore lower ballots for this key.',
  store: 'A node asks the replicas to store a value.',
  stored: 'A replica has the value on its disk.',
  refused: 'A replica refuses, because it has seen a competing proposal.',
  compare: 'Two replicas compare their keys, so that they converge.',
  forward: 'A node that cannot serve a request forwards it to the leader, and relays the answer.',
  layout: 'Nodes exchange the layout, which lists the members of each partition.',
  request: 'A client sends a request.',
  reply: 'A node answers a request.',
  heartbeat: 'The failure detector checks who is alive, and spreads who leads.',
  unreadable: 'The message cannot be decoded.',
  message: 'The replicas exchange a control message.',
};

/** The explanations of requests and replies other than reads and writes, by their text. */
const BY_TEXT: Readonly<Record<string, string>> = {
  'check-in': 'A new node asks to join the cluster, until it gets the layout.',
  'checked-in':
    'The answer has the layout once the node is a member. The cluster forms when all founders have checked in.',
  layout: 'The layout tells a client which nodes hold each partition of the ring.',
  change: 'The operator asks for a change of the members.',
  'open session': 'A client opens a session, in which a retried write is executed only once.',
};

export function explain({ kind, text }: Part): string {
  return ((kind === 'request' || kind === 'reply') && Object.hasOwn(BY_TEXT, text) && BY_TEXT[text]) || BY_KIND[kind];
}
