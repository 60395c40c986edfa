/**
 * Merges the three sources of options: a flag overrides a variable, which overrides the configuration file. An option
 * takes its whole value from one source; lists are not joined.
 */
import type { Command } from 'commander';
import { Option } from 'commander';
import { readConfigFile } from './config-file.ts';
import type { ServerOption } from './options.ts';
import { configOption, serverOptions } from './options.ts';
import type { Setting } from './setting.ts';
import { readVariable } from './variables.ts';

export function toFlag({ name, short, argument, help, parse, choices, default: fallback }: ServerOption): Option {
  const shortForm = short ? `-${short}, ` : '';
  const placeholder = argument ? ` <${argument}>` : '';
  const flag = new Option(`${shortForm}--${name}${placeholder}`, help);
  if (parse !== undefined) flag.argParser((text, before) => parse(text, before as never));
  if (choices !== undefined) flag.choices(choices);
  return flag.default(fallback);
}

/** Whether any source has set the option, which commander names in camel case. */
export function isGiven(command: Command, attribute: string): boolean {
  return (command.getOptionValueSource(attribute) ?? 'default') !== 'default';
}

/** Sets the options of a parsed command that no flag has set, and returns those settings. Throws a ConfigError. */
export function applyVariablesAndFile(command: Command, env: NodeJS.ProcessEnv): Setting[] {
  const attributeOf = (option: ServerOption): string => toFlag(option).attributeName();
  const isUnset = (option: ServerOption): boolean => !isGiven(command, attributeOf(option));
  const apply = (settings: Setting[], source: 'env' | 'config'): void => {
    for (const { option, value } of settings) {
      // Commander stores --no-x as x: false.
      command.setOptionValueWithSource(attributeOf(option), toFlag(option).negate ? !value : value, source);
    }
  };
  const variables = serverOptions.filter(isUnset).flatMap((option) => readVariable(option, env) ?? []);
  apply(variables, 'env');
  const file = command.getOptionValue(attributeOf(configOption)) as string | undefined;
  if (file === undefined) return variables;
  const fileSettings = readConfigFile(file).filter(({ option }) => isUnset(option));
  apply(fileSettings, 'config');
  return [...variables, ...fileSettings];
}
