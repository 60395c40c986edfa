/** The tests of the lab and of the simulator's tools, which `npm test` runs only after a change to their code. */
import { spawnSync } from 'node:child_process';

const FOLDERS = [
  'packages/maelstrom',
  ...['lab', 'multi-paxos', 'raft', 'registers'].map((name) => `packages/consensus/*/${name}`),
  ...['cli', 'lab', 'playground', 'report', 'search'].map((name) => `simulations/*/${name}`),
];
/** The folders whose code those tests cover too. */
const OTHER_SOURCES = ['packages/report', 'packages/server/*/lab'];
const RECENT_COMMITS = 20;

/** Returns the globs of those tests, or none if their code may have changed recently. */
export function restingTests(cwd: string): string[] {
  const paths = [...FOLDERS, ...OTHER_SOURCES].map((folder) => `${folder}/*`);
  const findsNothing = (...args: string[]): boolean => {
    const { status, stdout } = spawnSync('git', [...args, '--', ...paths], { cwd, encoding: 'utf8' });
    return status === 0 && stdout === '';
  };
  const isResting =
    findsNothing('diff', '--name-only', `HEAD~${RECENT_COMMITS}`) && findsNothing('status', '--porcelain');
  return isResting ? FOLDERS.map((folder) => `${folder}/**`) : [];
}
