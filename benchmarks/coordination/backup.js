/**
 * The pause that a backup of one instant causes, as writers see it: the longest gap between two acknowledged writes of
 * a group during the backup. An interval of the same length after each backup shows what the gaps are without one.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { programOf } from '../lib/cluster.js';
import { closedLoop, fill, Pauses, randomKey, withoutFailures } from '../lib/load.js';
import { median } from '../lib/statistics.js';
import { show, table } from '../lib/table.js';

const WRITERS = 48;
const VALUE = new Uint8Array(100);

export async function backup(cluster, { backups, keys }) {
  const client = await cluster.connect();
  await fill(client, { keys, value: VALUE });
  const pauses = new Pauses();
  let isRunning = true;
  const put = async () => pauses.acknowledged(await client.put(randomKey(keys), VALUE));
  const writing = closedLoop(WRITERS, () => isRunning, put);
  const [during, without] = [[], []];
  for (let number = 0; number < backups; number += 1) {
    const startMs = performance.now();
    await backUp(cluster, path.join(cluster.directory, `${number}.backup`));
    const endMs = performance.now();
    await delay(endMs - startMs);
    during.push(pauses.longest(startMs, endMs));
    without.push(pauses.longest(endMs, performance.now()));
  }
  isRunning = false;
  withoutFailures(await writing);
  const row = table([`Longest gap in a group's writes, ${show(keys)} keys`, 'Median ms', 'Worst ms']);
  row('During a backup', median(during), Math.max(...during));
  row('Without one', median(without), Math.max(...without));
}

/** In a process of its own, so that it does not delay the writers' client. */
async function backUp({ addresses }, file) {
  const args = [programOf(), 'client', '-s', addresses[0], 'backup', '--snapshot', file];
  const [status] = await once(spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] }), 'exit');
  if (status !== 0) throw new Error(`the backup exited with status ${status}`);
}
