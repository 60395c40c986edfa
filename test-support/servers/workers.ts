/**
 * Named loops that repeat a step until they are stopped. The first error of any step fails the test.
 */
import type { Bench } from './bench.ts';
import { pause, until, WAIT_MS_MAX } from './deadline.ts';

export class Workers {
  /** The completed steps, by the name of their worker. */
  readonly steps = new Map<string, number>();
  readonly #loops: Promise<void>[] = [];
  #failure: Error | undefined;
  #isStopping = false;

  constructor(bench: Bench) {
    // The test has seen the failure already, or has one of its own.
    bench.atEnd(() => this.stop().catch(() => undefined));
  }

  /** Steps are numbered from 1. */
  repeat(name: string, pauseMs: number, step: (n: number) => Promise<unknown>): void {
    this.steps.set(name, 0);
    const loop = async (): Promise<void> => {
      for (let n = 1; !this.#isStopping; n += 1) {
        await step(n);
        this.steps.set(name, n);
        await pause(pauseMs);
      }
    };
    const fail = (cause: unknown): void => void (this.#failure ??= new Error(`${name}: ${String(cause)}`, { cause }));
    this.#loops.push(loop().catch(fail));
  }

  /** Waits until each worker has completed so many more steps. Two include one that began after this call. */
  async progress(steps = 2): Promise<void> {
    const before = new Map(this.steps);
    await until('progress of each worker', WAIT_MS_MAX, () => {
      const late = [...this.steps].filter(([name, done]) => done < (before.get(name) ?? 0) + steps);
      if (late.length > 0 && this.#failure === undefined) throw new Error(`late: ${late.join('; ')}`);
      return true;
    });
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Lets the steps in flight end. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#loops);
    if (this.#failure !== undefined) throw this.#failure;
  }
}
