/**
 * The compiled modules with all these mutants in them. Only the one that the global variable `plantedBug` names is
 * active. So one copy of the code, compiled once per process, serves every run with or without a mutant ("mutant
 * schemata": Untch, Offutt and Harrold, ISSTA 1993).
 *
 * The switch is at the start of the outermost function that a mutant changes, or else where the changed value is read.
 */
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { changed, changesByModule } from './changed-sources.js';

/** The switched modules by URL. Throws an error that names a mutant if it no longer applies. */
export function switchedSources(bugs) {
  return new Map([...changesByModule(bugs)].map(([url, changes]) => [url, switched(url, changes)]));
}

function switched(url, changes) {
  const text = readFileSync(new URL(url), 'utf8');
  const source = ts.createSourceFile(url, text, ts.ScriptTarget.ES2023);
  /** The switches, by their start in the text. */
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

/** The piece of code that gets one variant per mutant, and the function that writes the switch between the variants. */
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

/** `a: 1` becomes a getter, because the active mutant may change after the object is created. */
function property(variants, text) {
  const [name] = text.split(':');
  const holders = variants.map((variant) => ({ ...variant, text: `{ ${variant.text} }` }));
  return `get ${name}() { return ${expression(holders, `{ ${text} }`)}.${name}; }`;
}
