/**
 * Runs the command line in this process against a cluster in this process.
 */
import { afterAll, beforeAll } from 'vitest';
import type { TestCluster } from '@kvorum/testing';
import { startTestCluster } from '@kvorum/testing';
import type { SessionOptions } from '../src/index.ts';
import { runCommands, runSession } from '../src/index.ts';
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

export function objectsOf(out: string): Record<string, unknown>[] {
  return out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}
