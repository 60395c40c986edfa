/**
 * Shrinks the scripts of the `kvorum` package by a third: it drops comments and most spaces, and shortens the names of
 * variables. Functions and classes keep their names and each statement keeps a line, so that stack traces stay
 * readable.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { brotliCompressSync, constants } from 'node:zlib';
import { minifySync, parseSync, Visitor } from 'rolldown/utils';

export const MINIFY_OPTIONS = { compress: false, mangle: { keepNames: true }, codegen: { removeWhitespace: false } };
const NEEDLESS_SPACE = /\t+|(?<=[,:;=&|(){}[\]<>?]) | (?=[:=&|(){}[\]<>?])/g;
/** Inside a list, and before a closing bracket. No statement begins there. */
const NEEDLESS_BREAK = /(?<=[,[(])\n|\n(?=[}\])])/g;

/** Compresses a text that is seldom read. The highest level of Brotli would take much longer. */
export function compress(text) {
  return brotliCompressSync(text, {
    params: { [constants.BROTLI_PARAM_QUALITY]: 10, [constants.BROTLI_PARAM_LGWIN]: 24 },
  });
}

/** Shrinks the scripts of a directory, but not those of its subdirectories. */
export function compactScripts(directory) {
  const names = readdirSync(directory).filter((each) => /\.c?js$/.test(each));
  for (const name of names) {
    const file = path.join(directory, name);
    const source = readFileSync(file, 'utf8');
    const { code, errors } = minifySync(name, source, { ...MINIFY_OPTIONS, module: name.endsWith('.js') });
    if (errors.length > 0) throw new AggregateError(errors, `cannot compact ${file}`);
    writeFileSync(file, withoutSpaces(name, code));
  }
}

/**
 * Drops the indentation and the spaces around punctuation, except in literals. The minifier's option would also join
 * all lines.
 */
function withoutSpaces(name, code) {
  const literals = [];
  const keep = (node) => literals.push(node);
  new Visitor({ Literal: keep, TemplateElement: keep }).visit(parseSync(name, code).program);
  literals.sort((a, b) => a.start - b.start);
  let result = '';
  let position = 0;
  for (const { start, end } of literals) {
    // The visitor meets the literal of a shorthand twice.
    if (start < position) continue;
    result += tightened(code.slice(position, start)) + code.slice(start, end);
    position = end;
  }
  return result + tightened(code.slice(position));
}

const tightened = (code) => code.replaceAll(NEEDLESS_SPACE, '').replaceAll(NEEDLESS_BREAK, '');
