/**
 * `npm run check:release`: see docs/testing/tests.md.
 *
 * State: a folder for each commit, with the log of each part and a file for each part that has passed. Invariant: a
 * pass is recorded, and a recorded one counts, only while the working tree is exactly that commit.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Part } from './parts.ts';
import { partsOf } from './parts.ts';
import { installAdvice, missingOf } from './programs.ts';
import { print, runStep, summaryOf } from './step.ts';

const UNCOMMITTED = 'uncommitted';

const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8' }).trim();
const sourceNow = (): string => (git('status', '--porcelain') === '' ? git('rev-parse', 'HEAD') : UNCOMMITTED);

const source = sourceNow();
const folder = path.join('.kvorum', 'release-check', source.slice(0, 12));
const passFile = ({ name }: Part): string => path.join(folder, `${name}.passed`);
const hasPassed = (part: Part): boolean => existsSync(passFile(part));

function usage(parts: readonly Part[]): string {
  return `Usage: npm run check:release [-- PART...]

Runs the named parts, or else all that have not yet passed on this commit.

${parts.map(({ name, summary }) => `  ${name.padEnd(14)} ${summary}`).join('\n')}`;
}

interface Outcome {
  readonly passed: boolean;
  /** The part's lines of the summary. */
  readonly summary: string;
}

function changed({ name }: Part): Outcome {
  return { passed: false, summary: `NO RESULT: ${name}. The working tree changed during the check; run it again.` };
}

async function runPart(part: Part): Promise<Outcome> {
  if (sourceNow() !== source) return changed(part);
  const missing = missingOf(part.needs);
  if (missing.length > 0) return { passed: false, summary: `NOT RUN: ${part.name}. ${installAdvice(missing)}` };

  const log = path.join(folder, `${part.name}.log`);
  print(`Started: ${part.name}; its output goes to ${log}`);
  for (const file of [log, passFile(part)]) rmSync(file, { force: true });
  const result = await runStep(part, (text) => appendFileSync(log, text));
  if (sourceNow() !== source) return changed(part);
  const summary = summaryOf(result);
  print(summary);
  if (result.passed && source !== UNCOMMITTED) writeFileSync(passFile(part), summary);
  return { passed: result.passed, summary };
}

async function main(names: readonly string[]): Promise<number> {
  const files = git('ls-files', '--cached', '--others', '--exclude-standard', '*.test.ts').split('\n');
  const parts = partsOf(files.filter((file) => existsSync(file)));
  const unknown = names.filter((name) => !parts.some((part) => part.name === name));
  if (unknown.length > 0) {
    const wantsHelp = unknown.some((name) => ['--help', '-h'].includes(name));
    print(`${wantsHelp ? '' : `There is no part ${unknown.join(', ')}.\n\n`}${usage(parts)}`);
    return wantsHelp ? 0 : 1;
  }

  const chosen = parts.filter((part) => (names.length > 0 ? names.includes(part.name) : !hasPassed(part)));
  const missing = missingOf([...new Set(chosen.flatMap(({ needs }) => needs))]);
  if (missing.length > 0) print(`Some parts cannot run. ${installAdvice(missing)}`);
  if (source === UNCOMMITTED) print('The working tree has uncommitted changes, so no result will be remembered.');
  mkdirSync(folder, { recursive: true });
  const outcomes = new Map<Part, Outcome>();
  for (const part of chosen) outcomes.set(part, await runPart(part));

  print(`\nRelease check of ${source === UNCOMMITTED ? 'uncommitted changes' : source.slice(0, 12)}:`);
  for (const part of parts) {
    const earlier = hasPassed(part) ? `${readFileSync(passFile(part), 'utf8')}, earlier` : `Not run: ${part.name}`;
    print(outcomes.get(part)?.summary ?? earlier);
  }
  if (process.getuid?.() !== 0) print('Without root, the tests of full and failing disks are skipped.');
  print(`${parts.filter(hasPassed).length} of ${parts.length} parts are recorded as passed.`);
  return [...outcomes.values()].every(({ passed }) => passed) ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
