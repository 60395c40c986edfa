/**
 * Reads a TOML or JSON file into fields that know their line, for error messages.
 *
 * @module kvorum/file-source
 */
import type { Node as JsonNode, ParseError } from 'jsonc-parser';
import { findNodeAtLocation, getNodeValue, parseTree } from 'jsonc-parser';
import { parse as parseToml, TomlError } from 'smol-toml';
import { expandHome } from '@kvorum/cli/internal';
import type { TextFile } from '@kvorum/client/text/internal';
import { OversizedFile, readTextFile, UnsupportedEncoding } from '@kvorum/client/text/internal';
import { explainJsonError, explainTomlError } from './syntax-errors.ts';

const FILE_BYTES_MAX = 256 * 1024;

/** The error for a file that cannot be read or is invalid. Its message is meant for the file's author. */
export class FileProblem extends Error {}

/** Names of fields, and places in lists. */
type Path = readonly (string | number)[];

interface Source {
  readonly file: string;
  readonly value: unknown;
  /** Undefined for a field that is not there. */
  lineOf(path: Path): number | undefined;
}

/** A position in a parsed file. It need not exist, and it knows its line for error messages. */
export class Field {
  readonly #source: Source;
  /** The field names and list indexes that lead from the root to this field. */
  readonly path: Path;

  constructor(source: Source, path: Path) {
    this.#source = source;
    this.path = path;
  }

  /** The parsed value; `undefined` if the field is missing. */
  get value(): unknown {
    return valueAt(this.#source.value, this.path);
  }

  /** Returns the child with this name. It never throws: a missing child has the value `undefined`. */
  field(name: string): Field {
    return new Field(this.#source, [...this.path, name]);
  }

  /**
   * Returns the names of this table's fields; an empty array if the table is missing.
   *
   * @throws A {@link FileProblem} if the value is not a TOML table or a JSON object.
   */
  names(): readonly string[] {
    const { value } = this;
    if (value === undefined) return [];
    return isTable(value) ? Object.keys(value) : fail(this, 'it must be a table or an object');
  }

  /**
   * Returns one field for each item of this list.
   *
   * @throws A {@link FileProblem} if the value is missing or is not a list.
   */
  items(): readonly Field[] {
    const { value } = this;
    if (!Array.isArray(value)) return fail(this, 'it must be a list');
    return value.map((_, place) => new Field(this.#source, [...this.path, place]));
  }

  /**
   * Checks that this table has no fields other than `known`. A missing table passes.
   *
   * @throws A {@link FileProblem} for the first unknown field, or if the value is not a table.
   */
  allow(known: readonly string[]): void {
    const unknown = this.names().find((name) => !known.includes(name));
    if (unknown !== undefined) fail(this.field(unknown), `there is no such field; the fields are ${known.join(', ')}`);
  }

  /**
   * Returns the file, line and path, as in `cluster.toml:7: nodes.2.source`. A missing field gets the line of its
   * nearest ancestor below the root, or no line.
   */
  toString(): string {
    const { file } = this.#source;
    const name = this.path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('');
    for (let length = this.path.length; length > 0; length -= 1) {
      const line = this.#source.lineOf(this.path.slice(0, length));
      if (line !== undefined) return `${file}:${line}: ${name.slice(1)}`;
    }
    return `${file}: ${name.slice(1)}`;
  }
}

/**
 * Reports an invalid field.
 *
 * @throws A {@link FileProblem}, always. Its message is the field's location followed by `what`.
 */
export function fail(field: Field, what: string): never {
  throw new FileProblem(`${String(field)}: ${what}`);
}

/**
 * Returns the value of a field as an integer from `min` to `max`, inclusive.
 *
 * @throws A {@link FileProblem} if the field is missing or has any other value.
 */
export function wholeNumber(field: Field, min: number, max: number): number {
  const { value } = field;
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value;
  return fail(field, `${described(value)}; it takes a whole number from ${min} to ${max}`);
}

/** Returns a phrase for an error message: "it is missing" for `undefined`, or else "it is" and the value as JSON. */
export function described(value: unknown): string {
  return value === undefined ? 'it is missing' : `it is ${JSON.stringify(value)}`;
}

/**
 * Reads and parses a file: as JSON if its name ends in `.json` or its text begins with a brace, otherwise as TOML.
 *
 * @returns The top-level table, as `root`.
 * @throws A {@link FileProblem} if the file cannot be read, has a syntax error, or does not hold a table or object.
 */
export function readSource(file: string): { readonly root: Field } {
  const { text, malformed } = readText(file);
  // No TOML begins with a brace, which tells the format of a pipe or of "levels.json.txt".
  const isJson = /\.json$/i.test(file) || text.trimStart().startsWith('{');
  const source = isJson ? jsonSource(file, text) : tomlSource(file, text);
  // Bytes in another encoding do no harm in a comment.
  if (malformed !== undefined && JSON.stringify(source.value).includes('\ufffd'))
    throw new FileProblem(`${file}:${malformed}`);
  if (!isTable(source.value)) throw new FileProblem(`${file}:1: it must be an object with fields`);
  return { root: new Field(source, []) };
}

function readText(file: string): TextFile {
  try {
    const { text, malformed } = readTextFile(expandHome(file), FILE_BYTES_MAX);
    // An error at the end of the text belongs to the last line.
    return { text: text.replace(/\n$/, ''), malformed };
  } catch (error) {
    const isRefused = error instanceof OversizedFile || error instanceof UnsupportedEncoding;
    throw new FileProblem(`${file} ${isRefused ? '' : 'cannot be read: '}${(error as Error).message}`);
  }
}

function tomlSource(file: string, text: string): Source {
  const lines = text.split('\n');
  return {
    file,
    value: tomlOf(file, text),
    // The first lines that are a file of their own and have the field.
    lineOf(path) {
      const has = (count: number): boolean => {
        try {
          return valueAt(parseToml(lines.slice(0, count).join('\n')), path) !== undefined;
        } catch {
          return false;
        }
      };
      const found = lines.findIndex((_, index) => has(index + 1));
      return found < 0 ? undefined : found + 1;
    },
  };
}

function tomlOf(file: string, text: string): unknown {
  try {
    return parseToml(text);
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    throw new FileProblem(`${file}:${error.line}:${error.column}: ${explainTomlError(error, text)}`);
  }
}

function jsonSource(file: string, text: string): Source {
  const lineAt = (offset: number): number => text.slice(0, offset).split('\n').length;
  const errors: ParseError[] = [];
  const root = parseTree(text, errors, { disallowComments: true, allowTrailingComma: false });
  const [error] = errors;
  if (root === undefined || error !== undefined) {
    const reason = error === undefined ? 'it is empty' : explainJsonError(error, text);
    throw new FileProblem(`${file}:${lineAt(error?.offset ?? 0)}: no JSON: ${reason}`);
  }
  const repeated = repeatedProperty(root);
  if (repeated !== undefined)
    throw new FileProblem(`${file}:${lineAt(repeated.offset)}: ${String(repeated.value)}: it is defined twice`);
  return {
    file,
    value: getNodeValue(root),
    lineOf(path) {
      const found = findNodeAtLocation(root, [...path]);
      return found === undefined ? undefined : lineAt(found.offset);
    },
  };
}

/** JSON.parse and its like keep the last one, and say nothing. */
function repeatedProperty({ type, children = [] }: JsonNode): JsonNode | undefined {
  const names = new Set<unknown>();
  for (const child of children) {
    const name = type === 'object' ? child.children?.[0] : undefined;
    if (name !== undefined && names.has(name.value)) return name;
    names.add(name?.value);
    const inner = repeatedProperty(child);
    if (inner !== undefined) return inner;
  }
  return undefined;
}

function isTable(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce<unknown>((part, step) => {
    if (typeof step === 'number') return Array.isArray(part) ? part[step] : undefined;
    return isTable(part) && Object.hasOwn(part, step) ? part[step] : undefined;
  }, value);
}
