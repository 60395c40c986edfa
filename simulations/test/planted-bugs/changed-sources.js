/**
 * The compiled modules with a bug in them, by url. Throws, with the name of the bug, when it does not fit the code any
 * more.
 */
import { readFileSync } from 'node:fs';
import { locate } from './anchors.js';

export function changedSources(bug) {
  return Object.fromEntries(
    [...changesByModule([bug])].map(([url, changes]) => [url, changed(readFileSync(new URL(url), 'utf8'), changes)]),
  );
}

/** What the bugs change, by the module's url: from where to where, what stands there then, and the name of the bug. */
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
    return edits.map((edit) => ({ ...locate(edit), replace: edit.replace, bug: name }));
  } catch (error) {
    throw new Error(`mutant ${name}: ${error.message}`, { cause: error });
  }
}

/** The part of the text from `from` to `to`. From the end on, so that no change moves the place of another. */
export function changed(text, changes, from = 0, to = text.length) {
  return changes
    .toSorted((a, b) => b.start - a.start)
    .reduce(
      (part, { start, end, replace }) => part.slice(0, start - from) + replace + part.slice(end - from),
      text.slice(from, to),
    );
}
