/**
 * Coverage marks are counters on rare but important branches, which let a simulation check that it reached them. A mark
 * that no seed reaches points to a missing fault or workload. In production, a mark costs one addition.
 *
 * Each package declares its own marks, and gets the function that counts them.
 */

const counts = new Map<string, number>();
const owners = new Map<string, string>();

/**
 * Declares the marks of a package, and returns the function that counts a hit. Each name belongs to one package, but a
 * process may load several copies of that package.
 */
export function declareMarks<Name extends string>(owner: string, names: readonly Name[]): (name: Name) => void {
  for (const name of names) {
    const other = owners.get(name) ?? owner;
    if (other !== owner) throw new Error(`the coverage mark ${name} of ${owner} is already defined by ${other}`);
    owners.set(name, owner);
    counts.set(name, 0);
  }
  return (name) => void counts.set(name, (counts.get(name) ?? 0) + 1);
}

/** Returns the hits of a mark since the last `takeMarks`. */
export function marked(name: string): number {
  return counts.get(name) ?? 0;
}

/** Returns the hits of each mark since the last `takeMarks`, omitting marks without any. */
export function marksPassed(): Readonly<Record<string, number>> {
  return Object.fromEntries([...counts].filter(([, passed]) => passed > 0));
}

/** Returns the hits of each mark since the last call, and resets the counts. */
export function takeMarks(): Readonly<Record<string, number>> {
  const taken = Object.fromEntries(counts);
  for (const name of counts.keys()) counts.set(name, 0);
  return taken;
}
