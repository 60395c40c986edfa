/**
 * The compiled modules with all these bugs in them, of which only the one is there that the global variable
 * `plantedBug` names. So one copy of the code, which a process compiles once, is good for every run, with a bug or
 * without ("mutant schemata": Untch, Offutt and Harrold, ISSTA 1993).
 *
 * The switch is where the outermost function that a bug changes begins, or else where the changed value is read.
 */
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { changed, changesByModule } from './changed-sources.js';

/** By url. Throws, with the name of the bug, when one does not fit the code any more. */
export function switchedSources(bugs) {
  return new Map([...changesByModule(bugs)].map(([url, changes]) => [url, switched(url, changes)]));
}

function switched(url, changes) {
  const text = readFileSync(new URL(url), 'utf8');
  const source = ts.createSourceFile(url, text, ts.ScriptTarget.ES2023);
  /** By where it begins. */
  const places = new Map();
  for (const change of changes) {
    const place = placeOf(change, source);
    const { bugs } = places.get(place.start) ?? { bugs: new Map() };
    bugs.set(change.bug, [...(bugs.get(change.bug) ?? []), change]);
    places.set(place.start, { ...place, bugs });
  }
  const switches = [...places.values()].map(({ start, end, write, bugs }) => {
    const variants = [...bugs].map(([bug, own]) => ({
      isThere: `plantedBug === ${JSON.stringify(bug)}`,
      text: changed(text, own, start, end),
    }));
    return { start, end, replace: write(variants, text.slice(start, end)) };
  });
  return changed(text, switches);
}

/** What is there once with each bug and once without, and how that is written. */
function placeOf({ start, end, bug }, source) {
  const isAround = (node) => node.getStart(source) <= start && end <= node.end;
  const childAround = (parent) => ts.forEachChild(parent, (node) => (isAround(node) ? node : undefined));
  const all = (node, write) => ({ start: node.getStart(source), end: node.end, write });
  let value;
  for (let node = childAround(source); node !== undefined; node = childAround(node)) {
    const { body, initializer } = node;
    if (ts.isFunctionLike(node) && isAround(body)) {
      if (!ts.isBlock(body)) return all(body, expression);
      return { start: body.getStart(source) + 1, end: body.end - 1, write: statements };
    }
    if (ts.isPropertyDeclaration(node)) value = all(initializer, expression);
    if (ts.isPropertyAssignment(node)) value = all(node, property);
  }
  if (value === undefined) throw new Error(`mutant ${bug} changes what is read once, when the module is loaded`);
  return value;
}

function statements(variants, text) {
  return [...variants.map((variant) => `if (${variant.isThere}) {${variant.text}\nreturn;\n}`), text].join('');
}

function expression(variants, text) {
  return `(${[...variants.map((variant) => `${variant.isThere} ? ${variant.text}`), text].join(' : ')})`;
}

/** `a: 1` becomes a getter, for it may be read later than it is made. */
function property(variants, text) {
  const [name] = text.split(':');
  const holders = variants.map((variant) => ({ ...variant, text: `{ ${variant.text} }` }));
  return `get ${name}() { return ${expression(holders, `{ ${text} }`)}.${name}; }`;
}
