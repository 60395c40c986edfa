/**
 * Reads options from a TOML file. Its keys are the flags without their dashes, all at the top level. The whole file is
 * validated, also the keys that a flag or a variable overrides.
 */
import path from 'node:path';
import { parse, TomlError } from 'smol-toml';
import type { TextFile } from '@kvorum/client/text/internal';
import { OversizedFile, readTextFile, UnsupportedEncoding } from '@kvorum/client/text/internal';
import { closestName } from '@kvorum/common';
import type { Kind, ServerOption } from './options.ts';
import { configOption, serverOptions } from './options.ts';
import type { Setting } from './setting.ts';
import { ConfigError, expandHome, parseSetting, splitItems } from './setting.ts';

const FILE_BYTES_MAX = 256 * 1024;

const fileOptions = serverOptions.filter((option) => option !== configOption);

const EXPECTED: Readonly<Record<Kind, string>> = {
  text: 'a string in quotes',
  path: 'a string in quotes',
  integer: 'a whole number without quotes',
  duration: 'a duration in quotes, such as "10s"',
  switch: 'true or false, without quotes',
  list: 'an array of strings',
  repeated: 'an array of strings',
};

export function readConfigFile(file: string): Setting[] {
  const { text, malformed } = readText(file);
  if (malformed !== undefined) throw new ConfigError(`${file}:${malformed}`);
  const table = parseToml(text, file);
  return Object.entries(table).map(([key, value]) => {
    if (isTable(value)) {
      throw new ConfigError(
        `${file} has the table [${key}]; write every option at the top level, such as port = 45678`,
      );
    }
    return toSetting(findOption(key, file), value, file);
  });
}

function readText(file: string): TextFile {
  try {
    return readTextFile(file, FILE_BYTES_MAX);
  } catch (error) {
    const { message } = error as Error;
    if (error instanceof OversizedFile || error instanceof UnsupportedEncoding)
      throw new ConfigError(`${file} ${message}`);
    throw new ConfigError(`cannot read the configuration file ${file}: ${message}`);
  }
}

function parseToml(text: string, file: string): Record<string, unknown> {
  try {
    return parse(text, { integersAsBigInt: true });
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const [, reason = error.message] = /^Invalid TOML document: (.*)/.exec(error.message) ?? [];
    const hint = syntaxHint(text.split('\n')[error.line - 1] ?? '');
    throw new ConfigError(`${file}:${error.line}:${error.column}: invalid TOML: ${reason}; ${hint}`);
  }
}

/** Guesses the cause of a syntax error, since the parser names only the symptom. */
function syntaxHint(line: string): string {
  const syntax = line.replaceAll(/"[^"]*"|'[^']*'|#.*/g, '');
  const nonAsciiCodePoint = /[^\t -~]/u.exec(syntax)?.[0].codePointAt(0);
  if (/^\s*(?:\/\/|;)/.test(syntax)) return 'a comment begins with "#"';
  if (nonAsciiCodePoint !== undefined) {
    const hex = nonAsciiCodePoint.toString(16).toUpperCase().padStart(4, '0');
    return `the line has the character U+${hex}; use plain quotes and spaces`;
  }
  if (/"[^"]*\\/.test(line)) return 'put a path with backslashes in single quotes';
  return 'write each option once, as port = 45678 or host = "db-1"';
}

function findOption(key: string, file: string): ServerOption {
  const option = fileOptions.find(({ name }) => name === key);
  if (option !== undefined) return option;
  const names = fileOptions.map(({ name }) => name);
  const suggestion = closestName(key.replace(/^(?:--|KVORUM_)/, '').replaceAll('_', '-'), names);
  const hint = suggestion === undefined ? `the keys are ${names.join(', ')}` : `did you mean "${suggestion}"?`;
  throw new ConfigError(`unknown key "${key}" in ${file}; ${hint}`);
}

function toSetting(option: ServerOption, value: unknown, file: string): Setting {
  const origin = `"${option.name}" in ${file}`;
  if (option.kind === 'switch' && typeof value === 'boolean') return { option, value, origin };
  const items = itemsOf(option, value, path.dirname(file));
  if (items === undefined) throw new ConfigError(`${origin} must be ${EXPECTED[option.kind]}`);
  return parseSetting(option, items, origin);
}

/** Returns undefined if the value has the wrong type. */
function itemsOf(option: ServerOption, value: unknown, directory: string): readonly string[] | undefined {
  switch (option.kind) {
    case 'switch':
      return undefined;
    case 'integer':
      return typeof value === 'bigint' ? [String(value)] : undefined;
    case 'duration':
      return typeof value === 'string' || typeof value === 'bigint' ? [String(value)] : undefined;
    case 'text':
      return typeof value === 'string' ? [value] : undefined;
    case 'path':
      if (typeof value !== 'string') return undefined;
      // An empty path stays empty, so that the option's parser refuses it.
      return value === '' ? [''] : [path.resolve(directory, expandHome(value))];
    case 'list':
    case 'repeated':
      if (typeof value === 'string') return splitItems(option, value);
      return Array.isArray(value) && value.every((item) => typeof item === 'string') ? value : undefined;
  }
}

function isTable(value: unknown): boolean {
  return typeof value === 'object' && !Array.isArray(value) && !(value instanceof Date);
}
