/** Real disks that are full, or fail. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Bench } from './bench.ts';
import type { Exit, ServerProcess } from './server-process.ts';

/** Makes the bench's directory of this name a disk of its own. Undefined where this user may not have one. */
export function smallDisk(bench: Bench, name: string, mib: number): string | undefined {
  const disk = bench.directory(name);
  mkdirSync(disk, { recursive: true });
  const { status } = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${mib}m,mode=700`, 'none', disk]);
  if (status !== 0) return undefined;
  // Its server still runs then.
  bench.atEnd(() => void spawnSync('umount', ['--lazy', disk]));
  return disk;
}

/** Takes all room of a small disk; returns how to give it back. */
export function fill(disk: string): () => void {
  const filler = path.join(disk, 'filler');
  const piece = Buffer.alloc(1024 * 1024);
  try {
    for (;;) writeFileSync(filler, piece, { flag: 'a' });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
  return () => rmSync(filler);
}

/** Every write and sync of a file fails with EIO until the server has ended. Takes strace, and root. */
export async function failWrites(server: ServerProcess): Promise<Exit> {
  const calls = 'pwrite64,fdatasync,fsync';
  const injection = ['-e', `trace=${calls}`, '-e', `inject=${calls}:error=EIO`];
  const strace = spawn('strace', ['-f', ...injection, '-p', `${server.pid}`], { stdio: 'ignore' });
  const [exit] = await Promise.all([server.exit(), once(strace, 'exit')]);
  return exit;
}
