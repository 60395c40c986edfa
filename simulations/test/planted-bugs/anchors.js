/**
 * Locates a mutant's edits in the compiled code. An edit has a text, `find`, and the name of the declaration that had
 * the text when the edit was written, `at`. `Follower.onPrepare` names a method, constructor, accessor or field.
 * `Follower` names the whole class, and `joinAppends` a function or a constant of a module.
 *
 * An edit survives renames and moves:
 * 1. If a declaration is called `at`, in any file, the text must be there.
 * 2. Otherwise the text may be in a declaration with the same class name or member name, or else anywhere.
 * 3. If the text is in none of these, its own names may have changed (see text-matches.js). It must then be in a
 *    declaration that has at least part of the name `at`.
 *
 * The first search that finds the text must find it once. An edit's `module` chooses among several matches.
 */
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { coreModules, root } from './compiled.js';
import { exactMatches, renamedMatches } from './text-matches.js';

/** The declarations of all modules. They are parsed once, because parsing is the slowest step. */
let ofCores;

function declarationsOfCores() {
  ofCores ??= coreModules().flatMap((file) => declarationsOf(file, readFileSync(new URL(file, root), 'utf8')));
  return ofCores;
}

/** The declarations of the compiled module with this text. */
export function declarationsOf(file, moduleText) {
  const source = ts.createSourceFile(file, moduleText, ts.ScriptTarget.ES2023);
  const module = file.replace('/dist/', '/').replace(/^packages\/|\.js$/g, '');
  const { href } = new URL(file, root);
  const moduleNames = new Set(moduleText.match(/#?[\w$]+/g));
  return source.statements.flatMap(partsOf).map(({ owner, node }) => {
    const name = [owner, node].filter(Boolean).map((part) => nameOf(part, source));
    const start = node.getStart(source);
    return { name: name.join('.'), module, moduleNames, url: href, start, text: moduleText.slice(start, node.end) };
  });
}

/** The declarations in a top-level statement, including the members of a class. */
function partsOf(statement) {
  if (ts.isVariableStatement(statement)) return statement.declarationList.declarations.map((node) => ({ node }));
  if (ts.isFunctionDeclaration(statement)) return [{ node: statement }];
  if (!ts.isClassDeclaration(statement)) return [];
  return [{ node: statement }, ...statement.members.map((node) => ({ owner: statement, node }))];
}

function nameOf(node, source) {
  return node.name?.getText(source) ?? (ts.isConstructorDeclaration(node) ? 'constructor' : '');
}

/**
 * The position of an edit: its module's URL, the start and end of its text, the name `at` of the declaration that has
 * it now, and the `renames` within the text. Throws unless there is exactly one match.
 */
export function locate({ at, module, find }, declarations = declarationsOfCores()) {
  const called = declarations.filter(({ name }) => name === at);
  const isRelated = ({ name }) => name.split('.').some((part) => isPartOf(part, at));
  const scopes = called.length > 0 ? [called] : [declarations.filter(isRelated), declarations];
  const searches = [...scopes.map((scope) => [scope, exactMatches]), [scopes[0], renamedMatches]];
  for (const [scope, matchesOf] of searches) {
    const places = placesOf(find, scope, matchesOf);
    const inModule = places.filter((place) => `/${place.module}`.endsWith(`/${module}`));
    if (places.length === 1) return places[0];
    if (inModule.length === 1) return inModule[0];
    if (places.length > 1)
      throw new Error(`the text of ${at} occurs ${places.length} times, ${listOf(places)}: ${find}`);
  }
  const elsewhere = placesOf(find, declarations, exactMatches);
  const whereabouts = elsewhere.length === 0 ? 'no other declaration has it' : `it is ${listOf(elsewhere)}`;
  throw new Error(`${at} does not have its text; ${whereabouts}: ${find}`);
}

/** Whether this is the class name or the member name of `at`. A member may have become private or public. */
function isPartOf(part, at) {
  return part !== 'constructor' && at.replace('#', '').split('.').includes(part.replace('#', ''));
}

/** A match within a member is also within its class. The member comes later in the list, and replaces the class. */
function placesOf(find, declarations, matchesOf) {
  const places = new Map();
  for (const { name, module, url, start: offset, text, moduleNames } of declarations) {
    for (const { start, end, renames } of matchesOf(find, text, moduleNames))
      places.set(`${url}:${offset + start}`, {
        at: name,
        module,
        url,
        start: offset + start,
        end: offset + end,
        renames,
      });
  }
  return [...places.values()];
}

function listOf(places) {
  return `in ${[...new Set(places.map(({ at, module }) => `${at} (${module})`))].slice(0, 5).join(', ')}`;
}
