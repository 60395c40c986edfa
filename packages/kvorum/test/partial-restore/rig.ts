/** A cluster with a Redis port in this process, and the command line against it. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { startTestCluster } from '@kvorum/testing';
import { onTestFinished } from 'vitest';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { storedValueOf } from '@kvorum/client/internal';

export const items = (count: number, bytes = 100): string[] =>
  Array.from({ length: count }, (_, at) => String(at).padEnd(bytes, '.'));

export async function fileOf(data: Parameters<typeof writeFile>[1]): Promise<string> {
  const file = path.join(temporaryDirectory(), 'backup');
  await writeFile(file, data);
  return file;
}

export async function startRig(partitions = 2) {
  const cluster = await startTestCluster({ nodes: 1, partitions });
  const gateway = await serveRedis(cluster);
  const redis = await gateway.open();
  onTestFinished(async () => {
    await gateway[Symbol.asyncDispose]();
    await cluster.close();
  });
  const { client } = cluster;
  const wordsOf = (file: string, flags: string) => ['restore', file, ...flags.split(' ')];
  return {
    cluster,
    client,
    redis,
    backUp: () => fileOf(client.backup()),
    restore: (file: string, flags: string) => start(wordsOf(file, flags), { client }).done,
    /** Runs a restore on a terminal up to its question, and returns the function that answers it. */
    async preview(file: string, flags: string) {
      const input = Object.assign(new PassThrough(), { isTTY: true });
      const { streams, done } = start(wordsOf(file, flags), { client, input });
      await streams.seeError('Apply this plan?');
      return (answer: string) => {
        input.write(`${answer}\n`);
        return done;
      };
    },
    async contents() {
      const found: Record<string, string> = {};
      for await (const entry of client.scan()) found[entry.keyText] = Buffer.from(storedValueOf(entry)).toString();
      return found;
    },
  };
}
