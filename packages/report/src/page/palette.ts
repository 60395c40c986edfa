/**
 * Colours, and what each kind of message means, in the words of its protocol.
 */
export interface KindStyle {
  readonly color: string;
  /** Whether the kind is drawn on top, and is thinned out separately from the frequent kinds. */
  readonly important: boolean;
  readonly means: string;
}

const style = (color: string, important: boolean, means: string): KindStyle => ({ color, important, means });

export const kindStyles: Readonly<Record<string, KindStyle>> = {
  prepare: style(
    '#d9480f',
    true,
    'Phase 1: a candidate asks for promises in a higher ballot, like RequestVote in Raft.',
  ),
  promise: style(
    '#e8a200',
    true,
    'Phase 1: the member promises to reject lower ballots, and sends what the candidate’s log lacks. “log of 44 with 40–43”: its log has 44 entries, numbered from 0, of which it sends the last four.',
  ),
  'ask-pre-vote': style(
    '#b0793a',
    false,
    'PreVote: a node asks whether it could win an election, without raising its term.',
  ),
  'pre-vote': style(
    '#e8a200',
    false,
    'PreVote granted: the member has no leader, and its log is no newer. Others do not answer.',
  ),
  'ask-vote': style('#d9480f', true, 'RequestVote: a candidate starts a new term, and says how up to date its log is.'),
  vote: style(
    '#e8a200',
    true,
    'The member votes for nobody else in this term; its log is no newer than the candidate’s.',
  ),
  'prepare-request': style('#b0793a', true, 'A member that missed something asks to be prepared again.'),
  'accept-sync': style(
    '#9c36b5',
    true,
    'Start of phase 2: the new leader gives those that promised the one log that may hold all chosen entries. “25–30”: these entries replace whatever follows entry 24; “nothing from 44”: the member has all entries up to 43, and keeps none after them.',
  ),
  accept: style('#1971c2', false, 'The leader sends new log entries, for the members to accept (phase 2).'),
  accepted: style('#15a3b8', false, 'The member has these entries on disk (phase 2).'),
  decide: style('#2b8a3e', false, 'A majority has accepted: the entries are decided permanently.'),
  append: style(
    '#1971c2',
    false,
    'The leader sends what follows in its log: AppendEntries in Raft, phase 2 in Multi-Paxos.',
  ),
  appended: style('#15a3b8', false, 'The member’s log matches the leader’s up to this entry, and is persisted.'),
  commit: style('#2b8a3e', false, 'A majority has these entries: they are committed permanently.'),
  write: style('#1971c2', false, 'A write broadcast to all members, with its Lamport timestamp.'),
  clock: style('#15a3b8', false, 'The member’s Lamport clock: it will send no write with an earlier timestamp.'),
  snapshot: style('#7a5230', true, 'A member that is too far behind gets the state instead of the log.'),
  'read-check': style('#8a94a0', false, 'Before a read: the leader makes sure that it still leads.'),
  'read-checked': style('#8a94a0', false, 'The member has promised nothing to a higher ballot.'),
  query: style('#8a94a0', false, 'Asks for the member’s value of the key, without changing its state.'),
  found: style('#b58900', false, 'The member’s persisted value of the key.'),
  'prepare-key': style('#d9480f', true, 'Phase 1 of Paxos for one key: asks for a promise and the accepted value.'),
  store: style('#1971c2', true, 'Asks the member to persist this value of the key.'),
  stored: style('#15a3b8', false, 'The member has it on disk.'),
  refused: style(
    '#c92a2a',
    true,
    'The member has promised a higher ballot, or in a fast round another value came first: a collision.',
  ),
  compare: style('#8a94a0', false, 'Anti-entropy: members compare their data and send what differs.'),
  forward: style('#c2578f', false, 'A client’s request on its way to the leader, or the answer to it.'),
  layout: style('#8a94a0', false, 'Which nodes hold which group.'),
  heartbeat: style(
    '#c3cad2',
    false,
    'Failure detection: says that the node is up, and whether its leader reaches a majority.',
  ),
  request: style('#a3b3c2', false, 'A client asks.'),
  reply: style('#a3b3c2', false, 'A node answers a client.'),
  unreadable: style('#c92a2a', true, 'Bytes that do not decode.'),
  message: style('#1971c2', false, 'Between nodes, or to a service: the type of the message, and its fields.'),
};

export const faultColor = '#c92a2a';
export const leaderColor = '#4c3fb1';
export const electionColor = '#fff3df';
export const catchUpColor = '#f6eafa';
export const phase1Color = '#b54708';
export const phase2Color = '#862e9c';
export const inkColor = '#1d2733';
export const softColor = '#5f6d7c';
export const lineColor = '#aab4bf';
export const gridColor = '#eceff2';

const groupColors = ['#4c3fb1', '#0b7285', '#a61e4d', '#5c940d', '#343a40', '#1864ab', '#7b8fd4', '#6b4f2a'];

export function groupColor(group: number): string {
  return groupColors[group % groupColors.length] ?? leaderColor;
}

export function styleOf(kind: string): KindStyle {
  return kindStyles[kind] ?? style('#8a94a0', false, '');
}
