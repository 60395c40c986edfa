/** Ends a test run with what it left out, and how to run that. */
import type { Reporter, TestModule } from 'vitest/node';
import type { SampleNote } from './sample.ts';

export default class SampleReporter implements Reporter {
  readonly #filesLeftOut: number;

  constructor(filesLeftOut: number) {
    this.#filesLeftOut = filesLeftOut;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const notes = tests.filter((test) => test.result().state !== 'skipped').map((test) => test.meta().sample);
    for (const line of sampleLines(notes, this.#filesLeftOut)) process.stdout.write(`${line}\n`);
  }
}

export function sampleLines(notes: readonly (SampleNote | undefined)[], filesLeftOut: number): string[] {
  const samples = new Map(notes.filter((note) => note !== undefined).map((note) => [note.what, note]));
  const partial = [...samples.values()].filter(({ chosen, of }) => chosen < of);
  const figures = partial.map(({ what, chosen, of }) => `${chosen} of ${of} ${what}`).join(', ');
  return [
    ...(partial.length > 0 ? [`Sampled: ${figures}. SAMPLE=all npm test runs all.`] : []),
    ...(filesLeftOut > 0 ? [`Left to CI: ${filesLeftOut} slow test files. SAMPLE=change npm test runs them.`] : []),
  ];
}
