/**
 * Runs the command line in this process against a cluster in this process.
 */
import { afterAll, beforeAll, onTestFinished, vi } from 'vitest';
import type { Client } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import type { TestCluster } from '@kvorum/testing';
import { startTestCluster } from '@kvorum/testing';
import type { SessionOptions } from '../../packages/cli/src/index.ts';
import { runCommands, runSession } from '../../packages/cli/src/index.ts';
import { Streams } from './terminal.ts';

export interface Ran {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

export interface Running {
  readonly streams: Streams;
  readonly done: Promise<Ran>;
  /** As Ctrl-C does. */
  stop(): Promise<Ran>;
}

/** An array is a command as arguments, a string is a script. */
type Input = readonly string[] | string;

export function start(input: Input, options: SessionOptions): Running {
  const streams = new Streams();
  const stop = new AbortController();
  const { output, error } = streams;
  const all = { input: streams.input, output, error, env: { KVORUM_HISTFILE: '' }, signal: stop.signal, ...options };
  if (typeof input === 'string' && !options.interactive) streams.input.end(input);
  const status = typeof input === 'string' ? runSession(all) : runCommands(all, { type: 'command', words: input });
  const done = status.then((status) => ({ status, out: streams.out, err: streams.err }));
  return { streams, done, stop: () => (stop.abort(), done) };
}

/** One cluster for all tests of a file. */
export function useCluster() {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await startTestCluster({ nodes: 1, partitions: 2 });
  });
  afterAll(() => cluster.close());
  const begin = (input: Input, options: Partial<SessionOptions> = {}) =>
    start(input, { client: cluster.client, ...options });
  return {
    cluster: () => cluster,
    begin,
    run: (input: Input, options: Partial<SessionOptions> = {}) => begin(input, options).done,
  };
}

/**
 * An empty cluster for one test. It has one partition, so versions count log entries: 1 opens the session, and 2 is the
 * first write.
 */
export async function newCluster(nodes = 1): Promise<TestCluster> {
  const cluster = await startTestCluster({ nodes, partitions: 1 });
  onTestFinished(() => cluster.close());
  return cluster;
}

export async function newClient(): Promise<Client> {
  return (await newCluster()).client;
}

/** Makes the client behave as one that has never reached a server. */
export function refuseConnections(client: Client): void {
  const refusal = new KvorumError('unavailable', 'no answer from 127.0.0.1:7001: connection refused', {
    symptom: 'no-server',
  });
  vi.spyOn(client, 'layout', 'get').mockReturnValue(undefined);
  vi.spyOn(client, 'ready').mockRejectedValue(refusal);
}

/** The calls about single keys from now on, such as "put a". */
export function recordCalls(client: Client): string[] {
  const calls: string[] = [];
  for (const name of ['get', 'put', 'cas', 'delete', 'add'] as const) {
    const method = client[name].bind(client) as (...args: unknown[]) => never;
    vi.spyOn(client, name).mockImplementation((...args: unknown[]) => {
      calls.push(`${name} ${Buffer.from(args[0] as Uint8Array).toString()}`);
      return method(...args);
    });
  }
  return calls;
}

export function objectsOf(out: string): Record<string, unknown>[] {
  return out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}
