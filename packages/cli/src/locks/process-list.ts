/**
 * Lists the running processes of a POSIX system. Linux has /proc, and small containers have no `ps`.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Clock ticks from the boot to its start. Only Linux tells. */
  readonly started?: string | undefined;
}

/** Names a process apart from a later one that gets the same pid. */
export function identityOf({ pid, started }: ProcessEntry): string {
  return started === undefined ? String(pid) : `${pid}@${started}`;
}

/** Leaves out zombies, which stay for ever in a container without an init process. */
export function listProcesses(): ProcessEntry[] {
  if (process.platform === 'win32') return [];
  const rows = process.platform === 'linux' ? rowsOfProc() : rowsOfPs();
  return rows
    .filter(([, state]) => state !== undefined && !state.startsWith('Z'))
    .map(([pid, , parent, group, started]) => ({
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      started,
    }));
}

/** Whether a process was started with NAME=VALUE in its environment. Only Linux tells. */
export function hasVariable(pid: number, variable: string): boolean {
  return unlessGone(() => readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0').includes(variable)) ?? false;
}

type Row = (string | undefined)[];

function rowsOfProc(): Row[] {
  const pids = unlessGone(() => readdirSync('/proc'))?.filter((name) => /^\d+$/.test(name)) ?? [];
  return pids.map((pid) => {
    const stat = unlessGone(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
    // The fields follow the program's name, which may contain spaces and parentheses.
    const fields = stat?.slice(stat.lastIndexOf(')') + 2).split(' ') ?? [];
    return [pid, fields[0], fields[1], fields[2], fields[19]];
  });
}

function rowsOfPs(): Row[] {
  const columns = ['pid', 'state', 'ppid', 'pgid'].flatMap((name) => ['-o', `${name}=`]);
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
