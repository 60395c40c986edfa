/**
 * A child process and its descendants.
 *
 * State: the members found by the latest look, so that an orphan stays a member after its parent has died. A process
 * that was orphaned between two looks is found if it is in the child's own process group, or in the shared group with
 * the mark. Days may pass between two looks, so a pid alone does not identify a member.
 */
import type { ChildProcess } from 'node:child_process';
import { spawnSync } from 'node:child_process';
import type { ProcessEntry } from './process-list.ts';
import { hasVariable, identityOf, listProcesses } from './process-list.ts';

/** What identifies the descendants of a child. */
export interface Lineage {
  readonly pid: number;
  /** NAME=VALUE of an environment variable that only the child and its descendants have. */
  readonly mark: string;
  /** The group of this process, if the child was started in it. */
  readonly sharedGroup: number | undefined;
}

export class ProcessTree {
  readonly #child: ChildProcess;
  readonly #lineage: Lineage;
  #members = new Set<string>();

  constructor(child: ChildProcess, lineage: Lineage) {
    this.#child = child;
    this.#lineage = lineage;
  }

  get isChildRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** The members that are running now. */
  look(): ProcessEntry[] {
    const { pid: child, mark, sharedGroup } = this.#lineage;
    const processes = listProcesses();
    const members = new Map<number, ProcessEntry>();
    // The list is empty on Windows, and without /proc or `ps`.
    if (this.isChildRunning) members.set(child, { pid: child, parent: process.pid, group: sharedGroup ?? child });
    for (const entry of processes) {
      const { pid, group } = entry;
      const isKnown = members.has(pid) || this.#members.has(identityOf(entry));
      if (isKnown || group === child || (group === sharedGroup && hasVariable(pid, mark))) members.set(pid, entry);
    }
    // Iterating over a map also visits the entries that are added meanwhile.
    for (const member of members.keys())
      for (const entry of processes) if (entry.parent === member) members.set(entry.pid, entry);
    this.#members = new Set([...members.values()].map(identityOf));
    return [...members.values()];
  }
}

/** Windows has no signals: there, each one terminates the process and its descendants. */
export function sendSignal(pid: number, name: NodeJS.Signals): void {
  if (process.platform === 'win32') {
    spawnSync('taskkill', ['/pid', String(pid), '/t', '/f']);
    return;
  }
  try {
    process.kill(pid, name);
  } catch {
    // It has just ended, or belongs to another user.
  }
}
