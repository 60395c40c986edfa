/**
 * Tells a signal that was sent to this process's whole group (Ctrl-C, `kill %1`, a closed terminal) from one that was
 * sent to this process alone. Node.js does not reveal the sender, so a shell in the same group reports each signal that
 * it receives.
 *
 * State: the reports that `take` has not consumed yet, and the questions that the shell has not answered yet.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setImmediate } from 'node:timers/promises';

/**
 * Answers each empty line with one, after the reports of all earlier signals. A signal makes `read` fail as the end of
 * input does.
 */
const SCRIPT = `
for name; do trap "echo SIG$name; trapped=1" "$name"; done
while :; do trapped=; if read -r line; then echo; elif [ -z "$trapped" ]; then exit; fi; done`;

/** The shell may be stopped while this process runs. */
const ANSWER_TIMEOUT_MS = 1000;

export class GroupWitness {
  readonly #shell;
  readonly #reports: string[] = [];
  readonly #questions: (() => void)[] = [];
  #isGone = false;

  constructor(signals: readonly NodeJS.Signals[]) {
    // Its arguments omit "kvorum", so that `pkill -f kvorum` does not pass for a signal to the group.
    const names = signals.map((name) => name.slice('SIG'.length));
    this.#shell = spawn('/bin/sh', ['-c', SCRIPT, 'lock-witness', ...names], { stdio: ['pipe', 'pipe', 'ignore'] });
    this.#shell.on('error', () => undefined).stdin.on('error', () => undefined);
    createInterface({ input: this.#shell.stdout }).on('line', (line) => {
      if (line === '') this.#questions.shift()?.();
      else this.#reports.push(line);
    });
    this.#shell.on('close', (_code, signal) => {
      // The signal came before the traps were set.
      if (signal !== null) this.#reports.push(signal);
      this.#isGone = true;
      for (const answer of this.#questions.splice(0)) answer();
    });
  }

  /** Waits until the signals that the group has received so far are reported. */
  async sync(): Promise<void> {
    if (this.#isGone) return;
    await new Promise<void>((resolve) => {
      setTimeout(resolve, ANSWER_TIMEOUT_MS).unref();
      this.#questions.push(resolve);
      this.#shell.stdin.write('\n');
    });
    // Node.js runs signal listeners after the other I/O of a turn of the event loop.
    await setImmediate();
  }

  /**
   * Whether the group has received `name`, once for each time. Undefined if there is no shell to ask, as on Windows.
   */
  async take(name: NodeJS.Signals): Promise<boolean | undefined> {
    await this.sync();
    const index = this.#reports.indexOf(name);
    if (index === -1) return this.#isGone ? undefined : false;
    this.#reports.splice(index, 1);
    return true;
  }

  dismiss(): void {
    if (this.#shell.pid !== undefined) this.#shell.kill('SIGKILL');
  }
}
