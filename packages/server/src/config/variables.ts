/**
 * Reads options from KVORUM_* variables. The prefix is shared with the client, and with the variables that Kubernetes
 * and Docker's links inject for every service named kvorum or kvorum-*. A server ignores those, and refuses any other.
 */
import { closestName } from '@kvorum/common';
import type { ServerOption } from './options.ts';
import { serverOptions, VARIABLE_PREFIX, variableOf } from './options.ts';
import type { Setting } from './setting.ts';
import { ConfigError, expandHome, parseSetting, splitItems } from './setting.ts';

const CLIENT_VARIABLE =
  /^KVORUM_(?:URL|CA_FILE|CLIENT_NAME|TOKEN_FILE|HISTFILE|SERVERS|LOCK_NAME|LOCK_RUN|FENCING_TOKEN)$/;
const INJECTED_NAME = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?|ENV_.+)$/;
/** Options end in _PORT and _NAME too, so only the value shows a service's address or a link's name. */
const INJECTED_ASSIGNMENT = /^[^=]+_(?:PORT=(?:tcp|udp|sctp):\/\/|NAME=\/[^/]+\/)/;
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

/** A misspelt variable would leave its option at the default, such as the data directory outside its volume. */
export function refuseUnknownVariables(env: NodeJS.ProcessEnv): void {
  const known = serverOptions.map(variableOf);
  const names = serverOptions.map(({ name }) => name);
  for (const [name, text] of Object.entries(env)) {
    if (text === undefined || !name.startsWith(VARIABLE_PREFIX)) continue;
    if (known.includes(name) || CLIENT_VARIABLE.test(name) || isInjected(name, text)) continue;
    const closest = closestName(name.slice(VARIABLE_PREFIX.length).replaceAll('_', '-'), names);
    const suggestion = known.find((_, index) => names[index] === closest);
    const hint = suggestion === undefined ? 'the server has no such option.' : `did you mean ${suggestion}?`;
    throw new ConfigError(`unknown variable ${name}; ${hint} Correct or unset it.`);
  }
}

function isInjected(name: string, text: string): boolean {
  return INJECTED_NAME.test(name) || INJECTED_ASSIGNMENT.test(`${name}=${text}`);
}
