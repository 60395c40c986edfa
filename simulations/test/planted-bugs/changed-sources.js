/**
 * The compiled modules with the mutant's edits applied, by URL. Throws an error that names the mutant if it no longer
 * applies.
 */
import { readFileSync } from 'node:fs';
import { locate } from './anchors.js';
import { renamed } from './text-matches.js';

export function changedSources(bug) {
  return Object.fromEntries(
    [...changesByModule([bug])].map(([url, changes]) => [url, changed(readFileSync(new URL(url), 'utf8'), changes)]),
  );
}

/** The mutants' edits by module URL. Each has its start and end, its replacement, and its mutant's name. */
export function changesByModule(bugs) {
  const byModule = new Map();
  for (const change of bugs.flatMap(changesOf)) {
    const inModule = byModule.get(change.url) ?? [];
    byModule.set(change.url, [...inModule, change]);
  }
  return byModule;
}

function changesOf({ name, edits }) {
  try {
    return edits.map((edit) => {
      const place = locate(edit);
      return { ...place, replace: renamed(edit.replace, place.renames), bug: name };
    });
  } catch (error) {
    throw new Error(`mutant ${name}: ${error.message}`, { cause: error });
  }
}

/**
 * The text from `from` to `to`, with the changes applied. They are applied from the end, so that none shifts the
 * position of another.
 */
export function changed(text, changes, from = 0, to = text.length) {
  return changes
    .toSorted((a, b) => b.start - a.start)
    .reduce(
      (part, { start, end, replace }) => part.slice(0, start - from) + replace + part.slice(end - from),
      text.slice(from, to),
    );
}
