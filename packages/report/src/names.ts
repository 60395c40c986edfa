/** The display names of processes. A node has its own name, and clients are numbered. */
import type { Recording } from './recording.ts';

/** Clients are numbered from here on. */
export const FIRST_CLIENT = 1000;

export function isClient(process: number): boolean {
  return process >= FIRST_CLIENT;
}

/** Translates a text about a group's ballots into its protocol's terms. In Raft, "ballot 3.n2" becomes "term 3". */
export type WordsOf = (group: number, text: string) => string;

export function wordsOf({ ledInTerms = [] }: Pick<Recording, 'ledInTerms'>): WordsOf {
  return (group, text) => {
    if (!ledInTerms.includes(group)) return text;
    return text.replace(/with ballot (\d+)\.n\d+/g, 'in term $1').replace(/ballot (than )?(\d+)\.n\d+/g, 'term $1$2');
  };
}

export type NameOf = (process: number) => string;

export function namesOf({ nodeNames, clientPrefix }: Pick<Recording, 'nodeNames' | 'clientPrefix'>): NameOf {
  return (process) =>
    isClient(process) ? `${clientPrefix}${process - FIRST_CLIENT}` : (nodeNames[process] ?? `process ${process}`);
}
