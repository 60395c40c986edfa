/** Loads a copy of the compiled project in which each mutant can be switched on. No file is changed. */
import { register } from 'node:module';
import { root } from './compiled.js';
import { plantedUrl } from './hooks.js';

/**
 * The random schedules of a single protocol, which a mutant can name instead of a scenario. Each has its file, and a
 * function that takes the runner from that file's exports.
 */
const schedules = {
  'random-schedules': ['packages/consensus/test/schedule.ts', ({ runSchedule }) => logRunner(runSchedule)],
  'random-schedules-raft': [
    'packages/consensus/test/raft/raft-schedule.ts',
    ({ runSchedule }) => logRunner(runSchedule),
  ],
  'random-schedules-raft-stalls': [
    'packages/consensus/test/raft/raft-schedule.ts',
    ({ runStallingSchedule }) => logRunner(runStallingSchedule),
  ],
  'random-schedules-multi-paxos': [
    'packages/consensus/test/multi-paxos/multi-paxos-schedule.ts',
    ({ runSchedule }) => logRunner(runSchedule),
  ],
  'random-schedules-multi-paxos-duels': [
    'packages/consensus/test/multi-paxos/multi-paxos-schedule.ts',
    ({ runDuellingSchedule }) => logRunner(runDuellingSchedule),
  ],
  'abd-schedules': ['packages/consensus/test/registers/register-schedule.ts', ({ runRegister }) => runRegister.abd],
  'broadcast-schedules': [
    'packages/consensus/test/registers/register-schedule.ts',
    ({ runRegister }) => runRegister.broadcast,
  ],
  'paxos-schedules': ['packages/consensus/test/registers/register-schedule.ts', ({ runRegister }) => runRegister.paxos],
  'fast-paxos-schedules': [
    'packages/consensus/test/registers/register-schedule.ts',
    ({ runRegister }) => runRegister['fast-paxos'],
  ],
  'fast-paxos-uncoordinated-schedules': [
    'packages/consensus/test/registers/register-schedule.ts',
    ({ runRegister }) => runRegister['fast-paxos-uncoordinated'],
  ],
};
const SCHEDULE_STEPS = 2000;
const MEMBERS = [
  [7, 2, 40],
  [3, 9, 1, 12, 5],
];

const SWITCHED = 'switched';

/** `sources` is the result of `switchedSources`. Create only one instance per process. */
export class Plants {
  constructor(sources) {
    globalThis.plantedBug = undefined;
    const planted = new Map(sources.map(([url, source]) => [plantedUrl(url, SWITCHED), source]));
    register('./hooks.js', import.meta.url, { data: { root: root.href, sources: planted } });
  }

  /**
   * Returns a function that runs the mutant's scenario, with or without the mutant, for a seed and an optional
   * duration.
   */
  async runner(bug) {
    const run = await (isSchedules(bug.scenario) ? importSchedules(bug) : importSimulations(bug));
    return (isPlanted, seed, seconds) => {
      globalThis.plantedBug = isPlanted ? bug.name : undefined;
      try {
        return run(seed, seconds);
      } finally {
        globalThis.plantedBug = undefined;
      }
    };
  }
}

/** Whether the name is that of a random schedule, whose runs take milliseconds. */
export function isSchedules(scenario) {
  return scenario in schedules;
}

function importSwitched(file) {
  return import(plantedUrl(new URL(file, root).href, SWITCHED));
}

function logRunner(runSchedule) {
  return (...options) => {
    const { acknowledged, readsServed } = runSchedule(...options);
    return acknowledged + readsServed;
  };
}

/** Runs a random schedule as the consensus package's tests do, but with more steps. */
async function importSchedules({ scenario }) {
  const [file, runnerOf] = schedules[scenario];
  const run = runnerOf(await importSwitched(file));
  return (seed) => {
    try {
      return { complaints: [], figures: { calls: run(MEMBERS[seed % MEMBERS.length], seed, SCHEDULE_STEPS) } };
    } catch ({ cause }) {
      const isComplaint = cause.constructor.name === 'Error';
      return { seed, complaints: [isComplaint ? cause.message : `threw ${cause.constructor.name}: ${cause.message}`] };
    }
  };
}

async function importSimulations({ scenario: name, turnUsMax, seconds: secondsOfBug, isStrict = false }) {
  const files = ['run/run.js', 'scenarios/index.js'].map((file) => importSwitched(`simulations/dist/${file}`));
  const [{ runScenario }, { scenarios }] = await Promise.all(files);
  const scenario = scenarios.find((candidate) => candidate.name === name);
  if (scenario === undefined) throw new Error(`there is no scenario ${name}`);
  return (seed, seconds) =>
    runScenario(scenario, { seed, seconds: seconds ?? secondsOfBug ?? scenario.seconds, turnUsMax, isStrict });
}
