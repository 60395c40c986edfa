/**
 * Provides the HTTP agents for S3 and for AWS's other services: direct or through a proxy, with the CA of
 * AWS_CA_BUNDLE. Node.js's global agents are not used, because their use of a proxy depends on its version and flags.
 */
import type { ClientRequest } from 'node:http';
import http from 'node:http';
import https from 'node:https';
import { HttpProxyAgent } from 'http-proxy-agent';
import { HttpsProxyAgent } from 'https-proxy-agent';
import { readTextFile } from '@kvorum/client/text/internal';
import { KvorumError } from '@kvorum/common';
import { fileFault } from '../../process/file-fault.ts';
import type { Environment } from '../../text/style.ts';
import { UsageError } from '../../text/words.ts';
import { proxyFor } from './proxy-rules.ts';
import { textOf } from './variables.ts';

const CA_BUNDLE_BYTES_MAX = 4 * 1024 * 1024;
const IDLE_MS = 5000;
/** By default Node.js gives up each but the last address of a name after 250 ms, which a distant region can exceed. */
const ADDRESS_ATTEMPT_MS = 1000;

export class Agents {
  readonly #env: Environment;
  readonly #trust: { readonly ca?: string };
  readonly #http: http.Agent;
  readonly #https: https.Agent;

  constructor(env: Environment) {
    this.#env = env;
    const caBundle = textOf(env, 'AWS_CA_BUNDLE');
    this.#trust = caBundle === '' ? {} : { ca: readCaBundle(caBundle) };
    const options = { keepAlive: true, timeout: IDLE_MS, autoSelectFamilyAttemptTimeout: ADDRESS_ATTEMPT_MS };
    this.#http = new http.Agent(options);
    this.#https = new https.Agent({ ...options, ...this.#trust });
  }

  /**
   * Returns the agent for one request. A request's own timeout and signal take effect only once it has a connection, so
   * `timeoutMs` and `signal` end the wait for a proxy.
   */
  agentFor(url: URL, timeoutMs: number, signal: AbortSignal): http.Agent {
    const proxy = proxyFor(url, this.#env);
    const isSecure = url.protocol === 'https:';
    if (proxy === undefined) return isSecure ? this.#https : this.#http;
    const options = { ...this.#trust, timeout: timeoutMs, signal };
    if (!isSecure) return new HttpProxyAgent(proxy, options);
    const agent = new HttpsProxyAgent(proxy, options);
    // The constructor's options reach only the connection to the proxy.
    Object.assign(agent.options, this.#trust);
    // The agent would pass the proxy's refusal off as the server's reply.
    agent.on('proxyConnect', ({ statusCode }: { statusCode: number }, request: ClientRequest) => {
      if (statusCode !== 200) request.destroy(tunnelRefusal(proxy, url, statusCode));
    });
    return agent;
  }

  /** Names the server and any proxy, for a message. */
  describeRoute(url: URL): string {
    const proxy = proxyFor(url, this.#env);
    return proxy === undefined ? url.origin : `${url.origin} through the proxy ${proxy.host}`;
  }
}

/** The number of running calls of `withoutGlobalProxy`, and the agent that the first of them has replaced. */
let replacement: { calls: number; readonly original: http.Agent } | undefined;

/** Replaces the global HTTP agent during `work`. The SDK takes no other agent for instance metadata. */
export async function withoutGlobalProxy<T>(work: () => Promise<T>): Promise<T> {
  const current = replacement ?? { calls: 0, original: http.globalAgent };
  replacement = current;
  current.calls += 1;
  http.globalAgent = new http.Agent();
  try {
    return await work();
  } finally {
    current.calls -= 1;
    if (current.calls === 0) {
      http.globalAgent = current.original;
      replacement = undefined;
    }
  }
}

function tunnelRefusal(proxy: URL, url: URL, status: number): KvorumError {
  const remedy =
    status === 407 ? 'check the user and password in HTTPS_PROXY' : 'allow it there, or list the host in NO_PROXY';
  return new KvorumError(
    status >= 500 || status === 429 ? 'unavailable' : 'forbidden',
    `the proxy ${proxy.host} refuses a connection to ${url.host}: HTTP ${status}; ${remedy}`,
  );
}

function readCaBundle(file: string): string {
  let text: string;
  try {
    ({ text } = readTextFile(file, CA_BUNDLE_BYTES_MAX));
  } catch (error) {
    throw new UsageError(`cannot read the file of AWS_CA_BUNDLE: ${fileFault(error as NodeJS.ErrnoException)}`);
  }
  if (!text.includes('CERTIFICATE-----'))
    throw new UsageError('the file of AWS_CA_BUNDLE contains no certificate in PEM format');
  return text;
}
