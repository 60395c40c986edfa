/**
 * Reads options from KVORUM_* variables. The prefix is shared with the client, and with the variables that Kubernetes
 * injects for every service named kvorum or kvorum-*. A server ignores both.
 */
import { closestName } from '@kvorum/common';
import type { ServerOption } from './options.ts';
import { serverOptions, VARIABLE_PREFIX, variableOf } from './options.ts';
import type { Setting } from './setting.ts';
import { ConfigError, expandHome, parseSetting, splitItems } from './setting.ts';

const CLIENT_VARIABLE =
  /^KVORUM_(?:URL|CA_FILE|CLIENT_NAME|TOKEN_FILE|HISTFILE|SERVERS|LOCK_NAME|LOCK_RUN|FENCING_TOKEN)$/;
const INJECTED_NAME = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?)$/;
const INJECTED_ADDRESS = /^(?:tcp|udp|sctp):\/\//;
const SECURITY_VARIABLE = /^KVORUM_(?:SECURITY|TLS)/;
const SWITCH_VALUES = new Map([
  ...['true', '1', 'yes', 'on'].map((text) => [text, true] as const),
  ...['false', '0', 'no', 'off'].map((text) => [text, false] as const),
]);

export function readVariable(option: ServerOption, env: NodeJS.ProcessEnv): Setting | undefined {
  const name = variableOf(option);
  const text = env[name];
  if (text === undefined || isInjected(name, text)) return undefined;
  // An empty path must fail: ignoring it would start the node unsecured, or on an empty data directory.
  if (option.kind === 'path') return parseSetting(option, [expandHome(text)], name);
  if (text === '' && option.name === 'tls-peer-names') {
    throw new ConfigError(
      `${name} is empty. List the names of the nodes, or unset it to accept every certificate of the CA.`,
    );
  }
  if (text === '') return undefined;
  if (option.kind !== 'switch') return parseSetting(option, splitItems(option, text), name);
  const value = SWITCH_VALUES.get(text.toLowerCase());
  if (value === undefined) throw new ConfigError(`${name} has the invalid value '${text}'. It must be true or false.`);
  return { option, value, origin: name };
}

/** Returns a warning for each unknown variable. One that looks like a security option is an error. */
export function checkUnknownVariables(env: NodeJS.ProcessEnv): string[] {
  const knownVariables = serverOptions.map(variableOf);
  const names = serverOptions.map(({ name }) => name);
  return Object.entries(env).flatMap(([name, text = '']) => {
    if (!name.startsWith(VARIABLE_PREFIX) || knownVariables.includes(name)) return [];
    if (CLIENT_VARIABLE.test(name) || isInjected(name, text)) return [];
    const closest = closestName(name.slice(VARIABLE_PREFIX.length).replaceAll('_', '-'), names);
    const suggestion = knownVariables.find((_, index) => names[index] === closest);
    const hint = suggestion === undefined ? '' : `; did you mean ${suggestion}?`;
    if (SECURITY_VARIABLE.test(suggestion ?? name)) throw new ConfigError(`unknown variable ${name}${hint}`);
    return [`ignoring the unknown variable ${name}${hint}`];
  });
}

function isInjected(name: string, text: string): boolean {
  return INJECTED_NAME.test(name) || (name.endsWith('_PORT') && INJECTED_ADDRESS.test(text));
}
