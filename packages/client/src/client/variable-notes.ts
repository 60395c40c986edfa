/**
 * Says, for the error of a failed connection, which variables the client has used or ignored. It quotes no value.
 * Stateless.
 */
import type { ConnectOptions } from './client.ts';
import { isConnectionUrl } from '../calls/options/connection-url.ts';
import type { Environment, Target } from '../calls/options/target.ts';
import { URL_VARIABLE } from '../calls/options/target.ts';

type SecurityOptions = Pick<ConnectOptions, 'tls' | 'token' | 'tokenFile'>;

/**
 * The names that users expect a client to read. It must not begin to read them: programs set them for themselves, and a
 * token would turn TLS on.
 */
const NEAR_MISSES = {
  servers: {
    names: /^KVORUM_(?:SERVERS?|HOSTS?|ADDR|ADDRESS(?:ES)?|ENDPOINTS?|NODES|URLS|URI|DSN|(?:SERVER|CLUSTER)_URL)$/,
    remedy: `name the servers in ${URL_VARIABLE}, as kvorum://HOST:PORT`,
  },
  token: {
    names: /^KVORUM_(?:(?:ACCESS_|AUTH_|API_)?TOKEN|TOKEN_?PATH|TOKENFILE|API_KEY|PASSWORD)$/,
    remedy: "put the token in the URL, as kvorums://TOKEN@HOST, or its file's name in KVORUM_TOKEN_FILE",
  },
  ca: {
    names: /^KVORUM_CA(?:_?CERT(?:_FILE)?|_?PATH|FILE)?$/,
    remedy: "put the name of the CA's file in KVORUM_CA_FILE",
  },
};

export function variableNotes(target: Target, options: SecurityOptions, environment: Environment): string[] {
  const { source, url } = target;
  const tls = typeof options.tls === 'object' ? options.tls : {};
  // What the caller has given may come from one of those variables.
  const given = {
    servers: source === 'caller',
    token: (options.token ?? options.tokenFile ?? url?.token) !== undefined,
    ca: (tls.ca ?? tls.caFile ?? url?.caFile) !== undefined,
  };
  const variables = Object.keys(environment).filter((name) => environment[name]);
  const ignored = Object.entries(NEAR_MISSES).flatMap(([subject, { names, remedy }]) => {
    const found = given[subject as keyof typeof given] ? [] : variables.filter((name) => names.test(name));
    return found.length === 0 ? [] : `the client does not read ${found.join(' or ')}: ${remedy}`;
  });
  return [urlNote(target, environment[URL_VARIABLE]) ?? [], ignored].flat();
}

function urlNote({ source, url }: Target, variable: string | undefined): string | undefined {
  if (variable === undefined) return undefined;
  if (source === 'variable') return `the servers come from ${URL_VARIABLE}`;
  if (source === 'default') return `${URL_VARIABLE} is ignored, because it is empty`;
  const isOverridden = url === undefined && isConnectionUrl(variable);
  return isOverridden ? `${URL_VARIABLE} is ignored, because a server is named` : undefined;
}
