/**
 * Shrinks the scripts of the `kvorum` package by a third: it drops comments and indentation, and shortens the names of variables.
 * Functions and classes keep their names and each statement keeps a line, so that stack traces stay readable.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { minifySync } from 'rolldown/utils';
import { withPlainMembers } from './plain-members.js';

const OPTIONS = { compress: false, mangle: { keepNames: true }, codegen: { removeWhitespace: false } };
/** The scripts that every write passes, also through the Redis port. */
const HOT = /^(?:server-(?:node|server|callers|redis-port)-|(?:tree|redis)-thread)/;

/** Shrinks the scripts of a directory, but not those of its subdirectories. */
export function compactScripts(directory) {
  const names = readdirSync(directory).filter((each) => /\.c?js$/.test(each));
  for (const [place, name] of names.entries()) {
    const file = path.join(directory, name);
    const text = readFileSync(file, 'utf8');
    const source = HOT.test(name) ? withPlainMembers(text, place) : text;
    const { code, errors } = minifySync(name, source, { ...OPTIONS, module: name.endsWith('.js') });
    if (errors.length > 0) throw new AggregateError(errors, `cannot compact ${file}`);
    // The printer indents with tabs. A template literal that needs a tab at the start of a line must spell it \t.
    writeFileSync(file, code.replaceAll(/^\t+/gm, ''));
  }
}
