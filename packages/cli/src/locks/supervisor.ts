/**
 * Handles signals for the program of `lock` or `elect`, as an init process does.
 *
 * 1. Each signal is forwarded once, to the child only. Ctrl-C and Ctrl-\ go to the child's group, as a terminal would
 *    send them.
 * 2. A signal to this process's group is not forwarded to a process in that group, which has it already.
 * 3. If the child ends on a signal, the descendants that have not had that signal get it. They get later signals in its
 *    place.
 * 4. SIGKILL is sent only after the lock is lost, or when the descendants drain for longer than `drainMs`.
 *
 * State: the latest signal that asked the child to stop, and which processes have had which signal.
 * Invariant: after rule 3 or a lost lock, `supervise` returns only when the descendants have ended too.
 */
import type { ChildProcess } from 'node:child_process';
import type { EventEmitter } from 'node:events';
import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { SIGNALLED } from '../process/exit-status.ts';
import { markInterruptHandled } from '../process/interrupt.ts';
import type { Output } from '../output/output.ts';
import { GroupWitness } from './group-witness.ts';
import type { ProcessEntry } from './process-list.ts';
import { identityOf } from './process-list.ts';
import type { Lineage } from './process-tree.ts';
import { ProcessTree, sendSignal } from './process-tree.ts';
import { Watchdog } from './watchdog.ts';

type Signal = NodeJS.Signals;

const FROM_KEYBOARD: readonly Signal[] = ['SIGINT', 'SIGQUIT'];
const STOPPING: readonly Signal[] = [...FROM_KEYBOARD, 'SIGHUP', 'SIGTERM'];
const FORWARDED: readonly Signal[] =
  process.platform === 'win32' ? STOPPING : [...STOPPING, 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGABRT', 'SIGWINCH'];
/** These report a fault of the child itself, so its descendants get SIGTERM instead. */
const FAULTS: readonly Signal[] = ['SIGABRT', 'SIGBUS', 'SIGFPE', 'SIGILL', 'SIGPIPE', 'SIGSEGV', 'SIGSYS', 'SIGTRAP'];

/** A child that outlives SIGHUP by this long has taken it as the order to reload. */
const RELOAD_MS = 1000;
const DRAIN_NOTICE_MS = 5000;
const POLL_MS = 25;
/** Each look reads the whole process list, so a long drain is polled less often. */
const POLL_MS_MAX = 250;
/** Bounds the wait for a process that SIGKILL does not end: one of another user, or one that hangs in the kernel. */
const KILL_ROUNDS_MAX = 40;

export interface SupervisorOptions {
  readonly output: Output;
  /** From SIGTERM to SIGKILL, when the lock is lost or this process dies. */
  readonly killAfterMs: number;
  /** How long descendants may outlive a child that ended on a signal. Undefined: no limit. */
  readonly drainMs: number | undefined;
  /** Emits SIGINT for Ctrl-C at the prompt, where the terminal sends no signals. */
  readonly keyboard?: EventEmitter | undefined;
  /** Counts as SIGTERM, unless the cause is a signal that was forwarded. */
  readonly interrupt: AbortSignal;
  /** Terminates the program. */
  readonly lost: AbortSignal;
}

/** Create it before the child, so that no signal finds the child without a supervisor. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #witness = new GroupWitness(FORWARDED);
  readonly #watchdog: Watchdog;
  /** A negative number names a process group. */
  readonly #delivered = new Set<`${Signal} ${number}`>();
  #job: { readonly tree: ProcessTree; readonly lineage: Lineage } | undefined;
  /** Keeps the signals in order while the witness is asked. */
  #forwarding = Promise.resolve();
  #stop: Signal | undefined;
  #hangupAtMs = -Infinity;
  #hadCtrlC = false;
  #killAtMs = Infinity;
  #terminated: Promise<void> | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    // These listeners must run before the one that aborts `interrupt`.
    for (const name of FORWARDED) process.prependListener(name, this.#onSignal);
    options.keyboard?.on('SIGINT', this.#onPromptInterrupt);
    options.interrupt.addEventListener('abort', this.#onInterrupt);
    options.lost.addEventListener('abort', this.#onLost);
    this.#watchdog = new Watchdog(options.killAfterMs);
  }

  /** Returns the exit status as a shell would report it. */
  async supervise(child: ChildProcess, lineage: Lineage): Promise<number> {
    this.#watchdog.guard(lineage);
    this.#job = { tree: new ProcessTree(child, lineage), lineage };
    const closed = once(child, 'close');
    const [code, signal] = (await once(child, 'exit')) as [number, null] | [null, Signal];
    // A signal to the whole group can end the child before this process has seen that signal.
    await this.#witness.sync();
    await this.#forwarding;
    const cause = signal === null ? this.#causeOfExit(code) : FAULTS.includes(signal) ? 'SIGTERM' : signal;
    if (cause !== undefined && this.#terminated === undefined) await this.#drain(cause);
    await closed;
    await this.#terminated;
    await this.#forwarding;
    if (this.#stop === 'SIGINT' && !this.#hadCtrlC) markInterruptHandled();
    return code ?? SIGNALLED + constants.signals[signal];
  }

  close(): void {
    const { keyboard, interrupt, lost } = this.#options;
    this.#watchdog.dismiss();
    this.#witness.dismiss();
    for (const name of FORWARDED) process.off(name, this.#onSignal);
    keyboard?.off('SIGINT', this.#onPromptInterrupt);
    interrupt.removeEventListener('abort', this.#onInterrupt);
    lost.removeEventListener('abort', this.#onLost);
  }

  readonly #onSignal = (name: Signal): void => {
    if (name === 'SIGHUP') this.#hangupAtMs = performance.now();
    else if (STOPPING.includes(name)) this.#stop = name;
    this.#forwarding = this.#forwarding.then(async () => this.#forward(name, await this.#wasSentToGroup(name)));
  };

  readonly #onPromptInterrupt = (): void => {
    this.#stop = 'SIGINT';
    this.#forward('SIGINT', true);
  };

  readonly #onInterrupt = (): void => {
    if (this.#stop !== undefined || this.#hangupAtMs !== -Infinity) return;
    this.#stop = 'SIGTERM';
    this.#forward('SIGTERM', false);
  };

  readonly #onLost = (): void => {
    this.#sendOnce('SIGTERM');
    this.#terminated = this.#awaitEnd(this.#options.killAfterMs);
  };

  /** Without a witness, a keyboard signal is taken to come from the terminal that the child shares. */
  async #wasSentToGroup(name: Signal): Promise<boolean> {
    const isShared = this.#job?.lineage.sharedGroup !== undefined;
    return (await this.#witness.take(name)) ?? (isShared && FROM_KEYBOARD.includes(name));
  }

  #forward(name: Signal, isToGroup: boolean): void {
    if (this.#job === undefined) return;
    const { tree, lineage } = this.#job;
    const isKey = isToGroup && FROM_KEYBOARD.includes(name);
    this.#hadCtrlC ||= isKey && name === 'SIGINT';
    const reached = isToGroup ? lineage.sharedGroup : undefined;
    if (reached !== undefined) this.#delivered.add(`${name} ${-reached}`);
    if (isKey) this.#delivered.add(`${name} ${-lineage.pid}`);
    for (const { pid, group } of this.#look()) {
      if (group === reached) continue;
      if (pid === lineage.pid || !tree.isChildRunning || (isKey && group === lineage.pid)) this.#send(name, pid);
    }
  }

  /** The signal that a child which has exited with `code` has obeyed, if any. */
  #causeOfExit(code: number): Signal | undefined {
    const isHangup = code === SIGNALLED + constants.signals.SIGHUP || performance.now() - this.#hangupAtMs < RELOAD_MS;
    return this.#stop ?? (isHangup && this.#hangupAtMs !== -Infinity ? 'SIGHUP' : undefined);
  }

  async #drain(cause: Signal): Promise<void> {
    const { output, drainMs = Infinity } = this.#options;
    this.#sendOnce(cause);
    const notice = globalThis.setTimeout(() => {
      const pids = this.#look().map(({ pid }) => pid);
      output.notice(`the command has ended; the lock is held until its descendants end too (pid ${pids.join(', ')})`);
    }, DRAIN_NOTICE_MS);
    await this.#awaitEnd(drainMs);
    clearTimeout(notice);
  }

  /** Kills what still runs after `graceMs`, or at the deadline of another call if that is earlier. */
  async #awaitEnd(graceMs: number): Promise<void> {
    this.#killAtMs = Math.min(this.#killAtMs, performance.now() + graceMs);
    for (let pollMs = POLL_MS; this.#look().length > 0; pollMs = Math.min(pollMs + POLL_MS, POLL_MS_MAX)) {
      const leftMs = this.#killAtMs - performance.now();
      if (leftMs <= 0) return this.#kill();
      await setTimeout(Math.min(pollMs, leftMs));
    }
  }

  async #kill(): Promise<void> {
    for (let round = 0; round < KILL_ROUNDS_MAX; round += 1) {
      const members = this.#look();
      if (members.length === 0) return;
      for (const { pid } of members) sendSignal(pid, 'SIGKILL');
      await setTimeout(POLL_MS);
    }
  }

  /** Many programs take a second signal as the order to skip their cleanup. */
  #sendOnce(name: Signal): void {
    for (const { pid, group } of this.#look())
      if (![pid, -group].some((id) => this.#delivered.has(`${name} ${id}`))) this.#send(name, pid);
  }

  #send(name: Signal, pid: number): void {
    this.#delivered.add(`${name} ${pid}`);
    sendSignal(pid, name);
  }

  #look(): ProcessEntry[] {
    const members = this.#job?.tree.look() ?? [];
    this.#watchdog.track(members.map(identityOf));
    return members;
  }
}
