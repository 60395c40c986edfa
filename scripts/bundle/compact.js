/**
 * Shrinks the scripts of the `kvorum` package by a third: it drops comments and indentation, and shortens the names of variables.
 * Functions and classes keep their names and each statement keeps a line, so that stack traces stay readable. No code is rewritten.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { minifySync } from 'rolldown/utils';

const OPTIONS = { compress: false, mangle: { keepNames: true }, codegen: { removeWhitespace: false } };

/** Leaves subdirectories alone. */
export function compactScripts(directory) {
  for (const name of readdirSync(directory).filter((each) => /\.c?js$/.test(each))) {
    const file = path.join(directory, name);
    const { code, errors } = minifySync(name, readFileSync(file, 'utf8'), { ...OPTIONS, module: name.endsWith('.js') });
    if (errors.length > 0) throw new AggregateError(errors, `cannot compact ${file}`);
    // The printer indents with tabs. A template literal that needs a tab at the start of a line must spell it \t.
    writeFileSync(file, code.replaceAll(/^\t+/gm, ''));
  }
}
