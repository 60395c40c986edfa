/** Repeats one thing that users do, and times it. */
import { AssertionError } from 'node:assert';
import { pause } from '@kvorum/test-support/servers/deadline';
import type { Workers } from '@kvorum/test-support/servers/workers';

const THINK_MS = 100;

export interface Activity {
  /** The time between steps. */
  readonly thinkMs?: number;
  /** Each attempt gets a new number. A failed assertion ends the test; after any other error the step is retried. */
  step(attempt: number): Promise<unknown>;
  /** Asserts that nothing acknowledged was lost. No step is running. */
  check(): Promise<void> | void;
}

export interface Step {
  readonly startMs: number;
  readonly endMs: number;
  /** The errors of the attempts before the one that succeeded. */
  readonly errors: readonly string[];
}

/** Returns the list to which the completed steps are added. */
export function repeatTimed(workers: Workers, name: string, activity: Activity): readonly Step[] {
  const steps: Step[] = [];
  let attempt = 0;
  workers.repeat(name, activity.thinkMs ?? THINK_MS, async () => {
    const startMs = performance.now();
    const errors: string[] = [];
    for (;;) {
      attempt += 1;
      try {
        await activity.step(attempt);
        break;
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        errors.push(String(error));
        process.stderr.write(`${new Date().toISOString()} ${name}: ${String(error)}\n`);
        await pause(THINK_MS);
      }
    }
    steps.push({ startMs, endMs: performance.now(), errors });
  });
  return steps;
}
