/** A real Redis to compare with, on a socket in a temporary directory. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { RespClient } from '@kvorum/test-support/redis/resp-client';

export const hasRedisServer = (): boolean => spawnSync('redis-server', ['--version']).status === 0;

/** `more` are further flags, which override the usual ones. */
export async function startRedisServer(...more: string[]) {
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-redis-'));
  const address = path.join(directory, 'socket');
  const flags = ['--port', '0', '--unixsocket', address, '--dir', directory, '--save', '', '--hz', '500'];
  const child = spawn('redis-server', [...flags, ...more], { stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = new Promise((resolve) => child.once('close', resolve)).then(() => rm(directory, { recursive: true }));
  let log = '';
  await new Promise<void>((resolve, reject) => {
    child.once('error', reject).once('close', () => reject(new Error(`redis-server has ended: ${log}`)));
    child.stdout.on('data', (chunk: Buffer) => {
      if (/ready to accept connections/i.test((log += chunk.toString()))) resolve();
    });
  });
  return {
    socketPath: address,
    async open() {
      const socket = connect(address);
      await once(socket, 'connect');
      return new RespClient(socket);
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await closed;
    },
  };
}
