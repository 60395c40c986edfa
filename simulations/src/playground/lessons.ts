/** Prepared runs, each with a few sentences. The tests compare the notes with the runs. */
import type { Intervention, Key, Level, Plan, SharedRun, TimedAction } from './plan.ts';
import { ANY_NODE, CONNECT_MS, START_MS } from './plan.ts';

export interface Lesson {
  readonly id: string;
  readonly title: string;
  /** The run, whose `atMs` is the time at which the lesson opens. */
  readonly run: SharedRun;
  /**
   * The notes. Each is shown from its time on, and reports no outcome that comes later. The last states the result, and
   * the lesson stops there.
   */
  readonly notes: readonly (readonly [atMs: number, text: string])[];
}

const put = (atMs: number, via: number, value: string, key: Key = 'x'): TimedAction => ({
  atMs,
  type: 'put',
  via,
  key,
  value,
});
const get = (atMs: number, via: number, level: Level = 'linearizable'): TimedAction => ({
  atMs,
  type: 'get',
  via,
  key: 'x',
  level,
});
const at = (atMs: number, intervention: Intervention): TimedAction => ({ atMs, ...intervention });
const cuts = (atMs: number, nodes: number[], others: number[]): TimedAction[] =>
  nodes.flatMap((node) => others.map((other) => at(atMs, { type: 'cut', node, other })));

export const FREE_PLAY: SharedRun = runOf(START_MS, { nodes: 5, actions: [put(START_MS, ANY_NODE, '1')] });

/**
 * Builds a run whose clients open their sessions beforehand, so that the latency of a first request is the protocol's
 * own.
 */
function runOf(atMs: number, plan: Partial<Plan> & Pick<Plan, 'actions'>, beside?: SharedRun['beside']): SharedRun {
  const connected = [...new Set(plan.actions.flatMap((action) => ('via' in action ? action.via : [])))];
  return { plan: { protocol: 'sequence-paxos', nodes: 3, partitions: 1, seed: 1, connected, ...plan }, beside, atMs };
}

const REGISTER_ACTIONS = [put(1640, 1, '1', 'y'), put(1740, 1, '2', 'y'), put(1860, 1, '3'), put(1860, 2, '4')];

export const lessons: readonly Lesson[] = [
  {
    id: '1',
    title: 'Bootstrap, the ring, and one put',
    run: runOf(0, { nodes: 5, partitions: 4, actions: [put(1000, ANY_NODE, '1')] }),
    notes: [
      [0, 'n1 is the bootstrap server. Each new node checks in with it, and waits for the layout of the cluster.'],
      [
        151,
        'All five have checked in. n1 divides the hash ring into four partitions, and gives each to a group of three nodes. Each group will elect a leader.',
      ],
      [
        CONNECT_MS,
        'The client fetches the layout, hashes x to partition 1, finds the leader of that group, and opens a session.',
      ],
      [
        1000,
        'The put goes to the leader, which sends it to its followers. It will be decided once a majority has it on disk.',
      ],
      [
        1180,
        'Result: the put took 4 message delays, and x = 1 is in the logs of n2, n3 and n5. The other two nodes never saw it.',
      ],
    ],
  },
  {
    id: '2',
    title: 'The leader dies, and a paused one returns',
    run: runOf(1150, {
      actions: [
        put(1000, ANY_NODE, '1'),
        at(1200, { type: 'kill', node: 2 }),
        at(1400, { type: 'restart', node: 2 }),
        at(1700, { type: 'pause', node: 1 }),
        put(2000, 3, '2'),
        get(2400, 1),
        at(2430, { type: 'resume', node: 1 }),
      ],
    }),
    notes: [
      [
        0,
        'n2 leads, and x is 1. n2 is about to be killed. The others will find its port closed, and elect a new leader with a higher ballot.',
      ],
      [
        1238,
        'n1 and n3 both ask for promises, with the ballots 2.n1 and 2.n3. The numbers are equal, so priority decides. The layout lists the members by priority: n2, n1, n3.',
      ],
      [
        1260,
        'n1 wins because its priority is higher than that of n3, so 2.n1 is the higher ballot. n3 has promised to follow it, and two of three are a majority.',
      ],
      [1400, 'n1 leads. n2 restarts from its disk, and will follow n1.'],
      [
        1700,
        'Now n1 is paused. Its port stays open, so the others must wait for missing heartbeats before they elect again.',
      ],
      [
        1850,
        'n2 misses n1 first, but starts no election: n3 last reported that it still sees the leader. n2 only tells n3 that it has lost the leader.',
      ],
      [
        1885,
        'n3 wins because it is the only candidate. When it missed n1 too, it knew that a majority had no leader. n2 has promised to follow 3.n3, whose number beats 2.n1.',
      ],
      [2000, 'c3 writes x = 2. The paused n1 still believes that it leads, and that x is 1.'],
      [
        2400,
        'c1 asks n1 for x, and n1 resumes. A leader may answer a read only after a majority has confirmed its ballot.',
      ],
      [2550, 'Result: n1 learned of the higher ballot instead, and c1 read x = 2, not the stale 1.'],
    ],
  },
  {
    id: '3',
    title: 'A minority is cut off',
    run: runOf(1350, {
      nodes: 5,
      actions: [
        put(1000, 5, '1'),
        ...cuts(1400, [4, 5], [1, 2, 3]),
        put(1410, 5, '2'),
        put(1750, 1, '3'),
        at(2000, { type: 'heal' }),
        get(2700, 1),
      ],
    }),
    notes: [
      [
        0,
        'The network is about to split: the leader n5 and n4 are on one side, and a majority of three is on the other.',
      ],
      [
        1410,
        'c5 writes x = 2 at n5. It can reach only n4, and two of five cannot decide it. The majority will elect a leader of its own.',
      ],
      [1750, 'c1 writes x = 3 on the side of the majority. n1 forwards it to n2, which replicates it.'],
      [1815, 'Three of five have accepted it, so x = 3 is decided. c5 still waits for an answer.'],
      [
        2000,
        'The network heals. The new leader will replace the undecided entry of n4 and n5, and c5, which has no answer, will retry.',
      ],
      [
        2900,
        'Result: all five logs are equal. x = 2 took effect once, after x = 3, and only then was it acknowledged.',
      ],
    ],
  },
  {
    id: '4',
    title: 'A partial partition: Sequence Paxos and Raft',
    run: runOf(
      1380,
      {
        nodes: 5,
        actions: [
          put(1000, 5, '1'),
          ...cuts(1400, [1], [5]),
          put(1420, 5, '2'),
          at(1500, { type: 'isolate', node: 5 }),
          ...cuts(1500, [2], [3, 4]),
          ...cuts(1500, [3], [4]),
          put(2000, 1, '3'),
        ],
      },
      'raft',
    ),
    notes: [
      [0, 'n1 is about to lose its link to the leader n5, and will miss the write x = 2.'],
      [
        1500,
        'Now the leader is cut off, and the others reach only n1. So n1 alone can gather a majority, but its log is the oldest.',
      ],
      [
        2000,
        'Raft votes only for a candidate whose log is up to date. In Sequence Paxos any candidate will do, because the promises bring what it lacks.',
      ],
      [
        2400,
        'Result: under Sequence Paxos n1 leads, and x = 3 is decided. Raft has no leader, so the same put waits until it times out. Both stay linearizable.',
      ],
    ],
  },
  {
    id: '5a',
    title: 'Message delays: ABD and Paxos',
    run: runOf(1630, { protocol: 'abd', actions: REGISTER_ACTIONS }, 'paxos-register'),
    notes: [
      [
        0,
        'These protocols have no leader and no log. Count the message delays of a put; two of them are between the client and its node. Both ask a majority first, and then store.',
      ],
      [
        1740,
        'n1 writes the same key again. ABD must ask for the highest tag again. Paxos still has its promises, and skips that phase.',
      ],
      [
        1860,
        'Two nodes write x at once. ABD orders the writes by their tags. In Paxos the lower ballot will be refused, and start again.',
      ],
      [
        2100,
        'Result: a put takes 6 message delays in ABD, with or without a rival. In Paxos it takes 6, then 4, and more for the loser of a race. But only Paxos can do a cas.',
      ],
    ],
  },
  {
    id: '5b',
    title: 'A collision: Paxos and Fast Paxos',
    run: runOf(1630, { protocol: 'paxos-register', actions: REGISTER_ACTIONS }, 'fast-paxos'),
    notes: [
      [
        0,
        'n1 writes a new key. Fast Paxos sends the value at once, without a prepare phase, but needs all three nodes to accept it.',
      ],
      [
        1860,
        'Two nodes write x at once. In Fast Paxos each will accept its own value, so neither gets all three. This collision needs another round, for which a coordinator picks a value.',
      ],
      [
        2100,
        'Result: Fast Paxos writes a new key in 4 message delays instead of 6. In the collision, the winner needs 6, as in Paxos. The loser needs 8, and 10 in Paxos.',
      ],
    ],
  },
  {
    id: '6a',
    title: 'A stale read turns the verdict red',
    run: runOf(1150, {
      actions: [put(1000, 2, '1'), at(1200, { type: 'isolate', node: 3 }), put(1220, 2, '2'), get(1280, 3, 'eventual')],
    }),
    notes: [
      [0, 'x is 1 on all nodes. n3 is about to be cut off, and the other two will decide x = 2.'],
      [1280, 'c3 reads at the level “eventual”, so n3 answers from its own state and asks nobody.'],
      [
        1400,
        'Result: c3 read 1 after x = 2 was acknowledged, so the history is not linearizable. Go back and send a linearizable get via n3: it fails instead.',
      ],
    ],
  },
  {
    id: '6b',
    title: 'Last writer wins loses a write',
    run: runOf(1190, {
      protocol: 'last-writer-wins',
      actions: [
        at(1200, { type: 'isolate', node: 1 }),
        put(1200, 1, 'a'),
        put(1250, 1, 'b'),
        put(1300, 2, 'c'),
        at(1400, { type: 'heal' }),
        get(1700, 2),
      ],
    }),
    notes: [
      [0, 'n1 is about to be cut off, but will acknowledge a and b alone. Its logical clock counts them.'],
      [1300, 'Later, c2 writes c at n2. That clock has not counted as far, so c will get the lower tag.'],
      [1400, 'The network heals, and the replicas will converge on the highest tag.'],
      [1740, 'Result: c2 read b, although c was written and acknowledged after b. The history is not linearizable.'],
    ],
  },
  {
    id: '7',
    title: 'A stop-sign replaces a node',
    run: runOf(1250, {
      actions: [put(1000, ANY_NODE, '1'), at(1300, { type: 'replace', node: 3 }), put(2300, ANY_NODE, '2')],
    }),
    notes: [
      [
        0,
        'n4 is about to start as a spare. The operator will add it to the cluster, and drain n3. The metadata group records each step in the layout.',
      ],
      [2060, 'The leader first copies its log to n4, which has no vote yet.'],
      [
        2165,
        'Then it proposes a stop-sign, an entry that names the next members. Once that is decided, nothing can follow it in the old configuration.',
      ],
      [2480, 'Result: n1, n2 and n4 continue the log behind the stop-sign with x = 2, and n3 has deleted its replica.'],
    ],
  },
];
