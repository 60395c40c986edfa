/**
 * One in-process cluster for all tests of a file. Each test uses keys of its own.
 */
import type { TestCluster } from '@kvorum/testing';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect } from 'vitest';

export async function sharedCluster(): Promise<TestCluster> {
  const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
  afterAll(() => cluster.close());
  return cluster;
}

/** Settles like `call`, whether it throws or rejects. */
export function outcomeOf(call: () => unknown): Promise<unknown> {
  return Promise.resolve().then(call);
}

/** Matches an error that says that nothing was applied. */
export function refusal(code: string, message = /./): object {
  return { code, outcome: 'not-applied', message: expect.stringMatching(message) as unknown };
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
