/** A reporter of Vitest that prints a line for the release check as soon as a test file has ended. */
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { print } from '../step.ts';

const PREFIX = 'File ended: ';

export interface Ending {
  readonly check: string;
  readonly passed: boolean;
  readonly seconds: number;
  readonly cpuSeconds?: number;
}

/** Returns `undefined` for any line but this reporter's. */
export function endingIn(line: string): Ending | undefined {
  return line.startsWith(PREFIX) ? (JSON.parse(line.slice(PREFIX.length)) as Ending) : undefined;
}

export default class FileReporter implements Reporter {
  #countUnhandledErrors = (): number => 0;
  readonly #errorsAtStart = new Map<string, number>();

  onInit(vitest: Vitest): void {
    this.#countUnhandledErrors = () => vitest.state.getUnhandledErrors().length;
  }

  onTestModuleQueued(module: TestModule): void {
    this.#errorsAtStart.set(module.moduleId, this.#countUnhandledErrors());
  }

  onTestModuleEnd(module: TestModule): void {
    // An unhandled error fails no test, so it counts against every file that was running.
    const sawError = this.#countUnhandledErrors() > (this.#errorsAtStart.get(module.moduleId) ?? 0);
    const { collectDuration, duration } = module.diagnostic();
    // simulations/test/tiers/cpu-meter.ts sets this.
    const { cpuMs = 0 } = module.meta() as { cpuMs?: number };
    const ending: Ending = {
      check: module.relativeModuleId,
      passed: ['passed', 'skipped'].includes(module.state()) && !sawError,
      seconds: (collectDuration + duration) / 1000,
      cpuSeconds: cpuMs / 1000,
    };
    print(PREFIX + JSON.stringify(ending));
  }
}
