/**
 * The planted bugs. Each is a change to compiled code: `find` stands exactly once in the declaration that is called
 * `at` and becomes `replace`. ../anchors.js says how an edit follows renames. The bugs break safety rules, or make a
 * simulated fault harmless. Rules about time have scenarios with bounds, and no mutants.
 * `scenario` is where it is looked for, one of the simulator's or random schedules (see ../plant.js); a bug that breaks
 * 'safety' must be caught by a check of what clients or replicas saw, one that breaks 'liveness' by a check of time.
 *
 * Optional fields:
 * - `test`: the `file` and `title` of a test that must catch the bug. With a test, the bug needs no `scenario`.
 * - `turnUsMax`: the longest turn in its runs, in microseconds, if that is not to be left to the seed.
 * - `seconds`: the simulated length of its runs, if the scenario's own is too short.
 * - `bound`: a text that the complaint must contain, if only one bound is to catch the bug.
 * - `isStrict`: whether its runs are in strict mode. Only invariants.js sets it.
 *
 * Writing a mutant:
 * - If two declarations called `at` have the text, add `module` to the edit, such as `sequence-paxos/follower`. `find`
 *   ignores line breaks and indentation.
 * - A random schedule runs a protocol alone in milliseconds, and finds interleavings that whole nodes rarely reach. If
 *   few seeds catch a mutant, give it a scenario that repeats the coincidence it needs, as in
 *   simulations/src/scenarios/coincidences.ts.
 * - A test's `title` must match the end of exactly one test's full name, which is the titles of its `describe` blocks
 *   and its own, joined by spaces. The test must run the product in its own process, because the mutant does not reach
 *   a server that the test starts. `--check` detects a missing file, but no missing, ambiguous or failing test.
 * - A mutant with both a `test` and a `scenario` must be caught by both.
 * - Do not add a mutant that no client could observe.
 */
import { boundBugs } from './bounds.js';
import { coordinationBugs } from './coordination.js';
import { deadlineBugs } from './deadlines.js';
import { electionBugs } from './elections.js';
import { gatewayBugs } from './gateway.js';
import { historyBugs } from './history.js';
import { indexBugs } from './indexes.js';
import { stoppedByInvariants } from './invariants.js';
import { labBugs } from './lab.js';
import { levelBugs } from './levels.js';
import { limitBugs } from './limits.js';
import { moveBugs } from './moves.js';
import { multiPaxosBugs } from './multi-paxos.js';
import { protocolBugs } from './protocol.js';
import { raftBugs } from './raft.js';
import { registerBugs } from './registers.js';
import { routingBugs } from './routing.js';
import { seedBugs } from './seeds.js';
import { sessionBugs } from './sessions.js';
import { slowReadBugs } from './slow-reads.js';
import { splitBugs } from './splits.js';
import { storageBugs } from './storage.js';
import { transactionBugs } from './transactions.js';
import { turnBugs } from './turns.js';
import { quotaBugs } from './quotas.js';

const written = [
  ...protocolBugs,
  ...raftBugs,
  ...registerBugs,
  ...multiPaxosBugs,
  ...electionBugs,
  ...seedBugs,
  ...moveBugs,
  ...splitBugs,
  ...storageBugs,
  ...slowReadBugs,
  ...sessionBugs,
  ...routingBugs,
  ...deadlineBugs,
  ...turnBugs,
  ...limitBugs,
  ...levelBugs,
  ...coordinationBugs,
  ...transactionBugs,
  ...gatewayBugs,
  ...indexBugs,
  ...historyBugs,
  ...quotaBugs,
  ...boundBugs,
  ...labBugs,
];

export const bugs = [...written, ...stoppedByInvariants(written)];
