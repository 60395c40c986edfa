/**
 * A program that waits for the end of its standard input, and then kills the processes of one release check. The check
 * holds the other end of that pipe, so this also works if the check was killed.
 *
 * A process belongs to the check if its environment has the entry in the argument, or if its parent belongs to the
 * check. A process group would miss the servers that run in sessions of their own.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';

const [, , mark] = process.argv;
if (mark === undefined) throw new Error('usage: node reaper.js NAME=VALUE');

/** Returns an empty text if the process has ended, or is another user's. */
function procFile(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return '';
  }
}

function belongsToCheck(pid: string): boolean {
  if (
    procFile(pid, 'environ')
      .split('\0')
      .some((entry) => entry === mark)
  )
    return true;
  const parent = /^PPid:\s+(\d+)/m.exec(procFile(pid, 'status'))?.[1];
  return parent !== undefined && belongsToCheck(parent);
}

function kill(pid: string): void {
  try {
    process.kill(Number(pid), 'SIGKILL');
  } catch {
    // The process has ended.
  }
}

await text(process.stdin);
const killed = new Set<string>();
// A process may start another before it is killed, so the search repeats until it finds no new one.
let found;
do {
  found = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && !killed.has(name) && belongsToCheck(name));
  for (const pid of found) {
    kill(pid);
    killed.add(pid);
  }
} while (found.length > 0);
