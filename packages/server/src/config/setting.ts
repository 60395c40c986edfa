/**
 * What variables and the configuration file have in common: both yield settings, parsed exactly as the flags are.
 */
import { homedir } from 'node:os';
import { InvalidArgumentError } from 'commander';
import type { ServerOption } from './options.ts';

/** The message names the variable, or the file and the key. */
export class ConfigError extends Error {}

export interface Setting {
  readonly option: ServerOption;
  readonly value: unknown;
  /** Where the value was set, as messages name it: the variable, or the key and the file. */
  readonly origin: string;
}

/** `items` has one text, unless the option is a list or is repeated. */
export function parseSetting(option: ServerOption, items: readonly string[], origin: string): Setting {
  const { kind, choices, parse = (text): unknown => text } = option;
  let value: unknown;
  const texts = kind === 'list' ? [items.join(',')] : items;
  for (const text of texts) {
    try {
      if (choices?.includes(text) === false)
        throw new InvalidArgumentError(`Allowed choices are ${choices.join(', ')}.`);
      value = parse(text, value as never);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      throw new ConfigError(`${origin} has the invalid value '${text}'. ${error.message}`);
    }
  }
  return { option, value, origin };
}

export function splitItems({ kind }: ServerOption, text: string): string[] {
  return kind === 'list' || kind === 'repeated' ? text.split(',').map((item) => item.trim()) : [text];
}

/** No shell expands "~" in a configuration file or in a service's environment file. */
export function expandHome(file: string): string {
  return file.replace(/^~(?=$|[/\\])/, () => {
    try {
      return homedir();
    } catch {
      throw new ConfigError(`this user has no home directory for ${file}; set HOME, or write the whole path`);
    }
  });
}
