/** Runs `npm run mutants` for a search. The mutants are test code, so this module reaches them by their path. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { ROOT } from '../cli/source.ts';
import type { MutantTrial } from './trial.ts';

const FOLDER = new URL('simulations/test/planted-bugs/', ROOT);
const BUDGET_SECONDS = 240;

interface Catalogue {
  readonly bugs: readonly { readonly name: string; readonly scenario?: string }[];
}

/** The names of the mutants that a simulation must catch. */
export async function simulatedMutants(): Promise<string[]> {
  const { bugs } = (await import(new URL('bugs/index.js', FOLDER).href)) as Catalogue;
  return bugs.filter(({ scenario }) => scenario !== undefined).map(({ name }) => name);
}

export function mutantArguments({ name, seed }: MutantTrial): string[] {
  return [name, '--first-seed', `${seed}`, '--budget', `${BUDGET_SECONDS}`];
}

/** Returns no complaint if the mutant is caught. The child process ends when this process does. */
export async function mutantComplaints(trial: MutantTrial): Promise<string[]> {
  const child = fork(new URL('main.js', FOLDER), mutantArguments(trial), { execArgv: [], silent: true });
  const outputs = [child.stdout, child.stderr].filter((stream) => stream !== null).map((stream) => text(stream));
  await once(child, 'close');
  return child.exitCode === 0 ? [] : [(await Promise.all(outputs)).join('').trim()];
}
