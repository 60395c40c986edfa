/**
 * A child process and its descendants.
 *
 * State: the members found by the latest look, so that an orphan stays a member after its parent has died. A process that
 * was orphaned before the first look is found only if it is in the child's own process group.
 */
import type { ChildProcess } from 'node:child_process';
import { spawnSync } from 'node:child_process';
import { listProcesses } from './process-list.ts';

export class ProcessTree {
  readonly #child: ChildProcess;
  readonly #pid: number;
  #members = new Set<number>();

  constructor(child: ChildProcess, pid: number) {
    this.#child = child;
    this.#pid = pid;
  }

  get isRunning(): boolean {
    return this.#look().size > 0;
  }

  /** Windows has no signals: there, each one terminates the tree. */
  signal(name: NodeJS.Signals): void {
    if (process.platform === 'win32') {
      if (this.#isChildRunning) spawnSync('taskkill', ['/pid', String(this.#pid), '/t', '/f']);
      return;
    }
    for (const pid of this.#look()) {
      try {
        process.kill(pid, name);
      } catch {
        // It has just ended, or belongs to another user.
      }
    }
  }

  get #isChildRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  #look(): Set<number> {
    const processes = process.platform === 'win32' ? [] : listProcesses();
    const members = new Set(this.#isChildRunning ? [this.#pid] : []);
    for (const { pid, group } of processes) if (group === this.#pid || this.#members.has(pid)) members.add(pid);
    // Iterating over a set also visits the elements that are added meanwhile.
    for (const member of members) for (const { pid, parent } of processes) if (parent === member) members.add(pid);
    this.#members = members;
    return members;
  }
}
