/** Suggests names for a mistyped one. */
import leven from 'leven';

const SHOWN_MAX = 3;

/** The names that begin with the word or are a few letters away from it, the nearest first. */
export function nearNames(word: string, names: readonly string[]): string[] {
  if (word === '') return [];
  const typed = word.toLowerCase();
  const lettersMax = Math.max(2, Math.floor(typed.length / 3));
  return names
    .map((name) => ({ name, distance: name.startsWith(typed) ? 0 : leven(typed, name) }))
    .filter(({ distance }) => distance <= lettersMax)
    .sort((a, b) => a.distance - b.distance)
    .slice(0, SHOWN_MAX)
    .map(({ name }) => name);
}

/** A sentence that suggests the near names, with a leading space; empty if there are none. */
export function suggestion(word: string, names: readonly string[]): string {
  const near = nearNames(word, names);
  return near.length === 0 ? '' : ` Did you mean ${near.join(' or ')}?`;
}
