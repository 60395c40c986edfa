/** Runs test files of a release's tree under this checkout's configuration of Vitest. */
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { TestError } from 'vitest';
import type { TestModule } from 'vitest/node';
import { createVitest } from 'vitest/node';
import type { FileResult } from './verdict.ts';

export interface Run {
  readonly results: readonly FileResult[];
  readonly unhandledErrors: number;
}

export async function runTests(root: string, files: readonly string[]): Promise<Run> {
  // The configuration must find the files of every tier.
  process.env['TIER'] = 'release';
  const config = path.resolve('vitest.config.ts');
  // A suite is empty if all its tests use internals.
  const vitest = await createVitest('test', { root, config, watch: false, passWithNoTests: true });
  // The tests take only a sample of their seeds.
  process.env['TIER'] = 'ci';
  try {
    const { testModules, unhandledErrors } = await vitest.start(files.map((file) => path.join(root, file)));
    const modules = new Map(testModules.map((module) => [path.relative(root, module.moduleId), module]));
    return { results: files.map((file) => resultOf(file, modules.get(file))), unhandledErrors: unhandledErrors.length };
  } finally {
    await vitest.close();
  }
}

function resultOf(file: string, module: TestModule | undefined): FileResult {
  if (module === undefined || ['queued', 'pending'].includes(module.state()))
    return { file, errors: ['Vitest did not run it to its end'], tests: [] };
  const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
  const tests = [
    ...[...module.children.allTests('passed')].map((test) => ({ title: test.fullName, failures: [] })),
    ...[...module.children.allTests('failed')].map((test) => ({
      title: test.fullName,
      failures: test.result().errors?.map(textOf) ?? ['failed'],
    })),
  ];
  return { file, errors: errors.map(({ message }) => message), tests };
}

/** The message abbreviates objects, so often only the diff says what differs. */
function textOf({ message, diff = '' }: TestError): string {
  return stripVTControlCharacters(`${message}\n${diff}`).trimEnd();
}
