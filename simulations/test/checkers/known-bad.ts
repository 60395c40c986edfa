/**
 * The inputs that each checker must reject. The checkers' mutants (../planted-bugs/bugs/checkers.js) are tested with
 * them.
 */
import type * as CheckersModule from '../../src/checkers/index.ts';
import type { Call, EndedOperation, LevelRead, LevelWrite, ReplicaState, SumCall } from '../../src/checkers/index.ts';
import { badHistories } from './bad-histories.ts';
import { brokenSessions } from './broken-sessions.ts';
import { KEY, cas, get, lostGet, put } from './calls.ts';

export type Checkers = typeof CheckersModule;

/** For each input, a function that returns the checkers' complaints. An empty list means that they missed it. */
export type KnownBad = Readonly<Record<string, (checkers: Checkers) => readonly unknown[]>>;

const fine = [put(1, [0, 5], 'a', 1), get(2, [10, 15], 'a', 1)].map((call) => ({ ...call, key: 'fine' }));

const histories = Object.entries(badHistories).map(([name, calls]) => [
  `history: ${name}`,
  ({ checkHistory }: Checkers) => checkHistory([...fine, ...calls]).findings.filter(({ key }) => key === KEY),
]);

const sessions = Object.entries(brokenSessions).map(([name, [guarantee, calls]]) => [
  `session: ${name}`,
  ({ sessionComplaints }: Checkers) => sessionComplaints(calls).filter((complaint) => complaint.includes(guarantee)),
]);

const activity = (calls: readonly Call[]) => (checkers: Checkers) => {
  const { figures } = checkers.checkHistory(calls);
  return checkers.vacuityComplaints(figures, { okMin: 2, okRateMin: 0.5, overlappingMin: 2 });
};

const counter = (final: number) => (checkers: Checkers) => {
  const calls = [
    cas(1, [0, 5], undefined, '1', 1),
    cas(1, [10, 15], '1', '2', 'failed'),
    cas(1, [20, 25], '1', '2', 2),
    cas(2, [30, Infinity], '2', '3', 'unknown'),
  ];
  return checkers.exactlyOnceComplaints({ key: KEY, increments: checkers.countIncrements(calls, KEY), final });
};

const sum = (final: number, ...calls: readonly Omit<SumCall, 'key'>[]) => {
  const named = calls.map((call) => ({ key: KEY, ...call }));
  return ({ sumComplaints }: Checkers) => sumComplaints(KEY, named, final);
};
const add = (value: SumCall['value'], invoked: number, returned = Infinity) =>
  ({ kind: 'add', value, invoked, returned }) as const;

const decided = (act: (logs: InstanceType<Checkers['DecidedLogs']>) => void) => (checkers: Checkers) => {
  const logs = new checkers.DecidedLogs();
  act(logs);
  return logs.complaints;
};

const state = (process: number, appliedIndex: number, stateHash: string): ReplicaState => ({
  group: 1,
  process,
  appliedIndex,
  stateHash,
});

const operation = (changes: Partial<EndedOperation>) => (checkers: Checkers) => {
  const answered: EndedOperation = {
    name: 'put of k',
    timeoutMs: 200,
    tookMs: 100,
    stoodStillMs: 0,
    sent: 2,
    sharers: 1,
    tooLarge: false,
    isRead: false,
    error: undefined,
  };
  const complaint = checkers.operationComplaint({ ...answered, ...changes });
  return complaint === undefined ? [] : [complaint];
};

type LevelCall = LevelRead | LevelWrite;

/**
 * Builds sequential calls from steps such as `[1, 'writes', 'x', 1]`: client, action, key and version. Reads have the
 * given level.
 */
const levelCalls = (
  level: LevelRead['level'],
  ...steps: readonly (readonly [client: number, verb: 'writes' | 'reads', key: string, version: number])[]
): LevelCall[] =>
  steps.map(([client, verb, key, version], place) => {
    const value = version === 0 ? undefined : `${key}${version}`;
    const times = { invokedMs: 1000 * place, returnedMs: 1000 * place + 1 };
    const call = { client, group: 1, key, version, value, ...times };
    if (verb === 'writes') return { ...call, kind: 'write' };
    return { ...call, kind: 'read', level, ageMsMax: 100, revision: version };
  });

const levels =
  (calls: readonly LevelCall[]) =>
  ({ checkLevels }: Checkers) =>
    checkLevels(calls).complaints;

const twoWrites = [
  [1, 'writes', 'x', 1],
  [1, 'writes', 'x', 2],
] as const;

/** Checks a history with one put of version 2, given each member's final version. */
const converged =
  (...versions: readonly number[]) =>
  ({ convergenceComplaints }: Checkers) => {
    const members = versions.map((version, place) => ({ name: `n${place}`, version, value: `v${version}` }));
    return convergenceComplaints([put(1, [0, 5], 'v2', 2)], [{ key: KEY, members }]);
  };

export const knownBad: KnownBad = {
  ...(Object.fromEntries([...histories, ...sessions]) as KnownBad),
  'activity: most calls did not end': activity([
    put(1, [0, 5], 'a', 1),
    get(2, [0, 5], 'a', 1),
    ...[3, 4, 5].map((client) => lostGet(client, 10)),
  ]),
  'activity: nothing overlaps': activity(fine),
  'activity: nothing is written': activity([get(1, [0, 5], 'a', 1), get(2, [0, 5], 'a', 1)]),
  'counter: an increment is lost': counter(1),
  'counter: an increment counts twice': counter(4),
  'sum: a value is given twice': sum(2, add(1, 0, 1), add(1, 0, 3), add(2, 0, 3)),
  'sum: a read is stale': sum(1, add(1, 0, 1), { kind: 'read', value: 0, invoked: 2, returned: 3 }),
  'sum: an addition counts twice': sum(2, add(1, 0, 1)),
  'sum: one of unknown outcome came too late': sum(2, add(2, 0, 1), add('unknown', 2)),
  'log: two replicas decided differently': decided((logs) => {
    logs.note(1, 0, 7, 0xabc);
    logs.note(1, 1, 7, 0xdef);
  }),
  'log: a replica changed its mind': decided((logs) => {
    logs.note(1, 0, 7, 0xabc);
    logs.note(1, 0, 7, 0xdef);
  }),
  'log: a replica differs where the log was short once': decided((logs) => {
    for (let index = 0; index < 5000; index += 1) logs.note(1, 0, index, index);
    logs.note(1, 1, 0, 5);
  }),
  'log: a decided index fell': decided((logs) => {
    logs.progress(1, 0, 1, 9);
    logs.progress(1, 0, 1, 8);
  }),
  'log: a decided index fell after a restart': decided((logs) => {
    logs.progress(1, 0, 1, 9);
    logs.progress(1, 0, 2, 6);
    logs.progress(1, 0, 2, 5);
  }),
  'states: two after the same entries': ({ stateComplaints }) => stateComplaints([state(0, 5, 'a'), state(1, 5, 'b')]),
  'states: two in the end': ({ differingGroups }) => differingGroups([state(0, 5, 'a'), state(1, 6, 'b')]),
  'states: one replica only': ({ differingGroups }) => differingGroups([state(0, 5, 'a'), state(0, 5, 'a')], 2),
  'operation: answered late': operation({ tookMs: 251 }),
  'operation: asked for again and again': operation({ sent: 80, sharers: 2 }),
  'operation: given up early': operation({ error: { code: 'unavailable', outcome: 'not-applied', message: '' } }),
  'operation: timed out, and not applied': operation({
    tookMs: 201,
    error: { code: 'timeout', outcome: 'not-applied', message: '' },
  }),
  'operation: taken though it is too large': operation({ tooLarge: true }),
  'level: an old linearizable read': levels(levelCalls('linearizable', ...twoWrites, [2, 'reads', 'x', 1])),
  'level: a bounded read that is too old': levels(levelCalls('bounded', ...twoWrites, [2, 'reads', 'x', 1])),
  'level: a session goes back': levels(levelCalls('session', ...twoWrites, [1, 'reads', 'x', 1])),
  'level: a value of nobody': levels(levelCalls('eventual', [2, 'reads', 'x', 1])),
  'level: an effect without its cause': ({ checkCausal, placed }) =>
    checkCausal(
      placed(
        levelCalls(
          'causal',
          [1, 'writes', 'x', 1],
          [2, 'reads', 'x', 1],
          [2, 'writes', 'y', 1],
          [3, 'reads', 'y', 1],
          [3, 'reads', 'x', 0],
        ),
      ),
    ),
  'level: reads that fit no order': ({ checkSequential, placed }) =>
    checkSequential(
      placed(
        levelCalls(
          'sequential',
          [1, 'writes', 'x', 1],
          [2, 'writes', 'y', 1],
          [1, 'reads', 'y', 0],
          [2, 'reads', 'x', 0],
        ),
      ),
    ),
  'convergence: members differ': converged(2, 1),
  'convergence: the last write is missing': converged(1, 1),
  'convergence: a value of nobody': ({ convergenceComplaints }) =>
    convergenceComplaints([put(1, [0, 5], 'a', 1), get(2, [10, 15], 'b', 1)], []),
};
