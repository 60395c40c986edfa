/**
 * Gets a hold on a directory's server: on the one that runs, or else on a new one. The directory's lock decides among
 * servers that start at the same moment, and the starters of the losers attach to the winner.
 */
import { KvorumError } from '@kvorum/common';
import { delay } from '../adapters/system-clock.ts';
import type { Directory } from './directory.ts';
import { Hold } from './hold.ts';
import { checkPermissionModel } from './permission-model.ts';
import { ServerLaunch } from './server-launch.ts';
import { findServerProgram } from './server-program.ts';

/** The pauses after failed starts. They cover the moment in which another server claims or releases the directory. */
const PAUSES_MS = [10, 50, 100, 200, 400, 800];

export async function attach(directory: Directory, redis: boolean): Promise<Hold> {
  let failures = 0;
  for (;;) {
    const taken = await Hold.take(directory.path, redis);
    if (taken instanceof Hold) return taken;
    // The directory was in use by a server that has now made way.
    if (taken === 'ended') failures = 0;

    const started = await start(directory, redis);
    if (!(started instanceof KvorumError)) return started;
    const pauseMs = PAUSES_MS[failures];
    if (started.code !== 'unavailable' || pauseMs === undefined) throw started;
    failures += 1;
    await delay(pauseMs);
  }
}

async function start(directory: Directory, redis: boolean): Promise<Hold | KvorumError> {
  checkPermissionModel(directory);
  const launch = await ServerLaunch.start(directory, await findServerProgram(directory));
  // The server is known to be running, so its proof needs no timeout.
  const taken = (await launch.hasClaimed()) ? await Hold.take(directory.path, redis, 0) : undefined;
  launch.release();
  if (!(taken instanceof Hold)) return launch.failure();
  launch.detach();
  return taken;
}
