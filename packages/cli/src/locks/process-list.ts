/**
 * Lists the running processes of a POSIX system. Linux has /proc, and small containers have no `ps`.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The foreground process group of its terminal. */
  readonly foregroundGroup: number;
}

/** Leaves out zombies, which stay for ever in a container without an init process. */
export function listProcesses(): ProcessEntry[] {
  const rows = process.platform === 'linux' ? rowsOfProc() : rowsOfPs();
  return rows
    .filter(([, state]) => state !== undefined && !state.startsWith('Z'))
    .map(([pid, , parent, group, foregroundGroup]) => ({
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      foregroundGroup: Number(foregroundGroup),
    }));
}

type Row = (string | undefined)[];

function rowsOfProc(): Row[] {
  const pids = unlessGone(() => readdirSync('/proc'))?.filter((name) => /^\d+$/.test(name)) ?? [];
  return pids.map((pid) => {
    const stat = unlessGone(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
    // The fields follow the program's name, which may contain spaces and parentheses.
    const [state, parent, group, , , foregroundGroup] = stat?.slice(stat.lastIndexOf(')') + 2).split(' ') ?? [];
    return [pid, state, parent, group, foregroundGroup];
  });
}

function rowsOfPs(): Row[] {
  const columns = ['pid', 'state', 'ppid', 'pgid', 'tpgid'].flatMap((name) => ['-o', `${name}=`]);
  const { stdout, error } = spawnSync('ps', ['-A', ...columns], { encoding: 'latin1' });
  return error === undefined ? stdout.split('\n').map((line) => line.trim().split(/\s+/)) : [];
}

function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
