/**
 * Gets a hold on a directory's server: on the one that runs, or else on a new one. The directory's lock decides among
 * servers that start at the same moment, and the starters of the losers attach to the winner.
 */
import { KvorumError } from '@kvorum/client';
import { delay } from '@kvorum/client/internal';
import type { Grant, Request } from '@kvorum/server/internal';
import { Hold } from './hold.ts';
import type { Directory } from './location.ts';
import { ServerLaunch } from './server-launch.ts';

export interface Attachment {
  readonly hold: Hold;
  readonly grant: Grant;
  /** Present if the server is a child of this process. */
  readonly launch?: ServerLaunch;
}

/** The pauses after failed starts. They cover the moment in which another server claims or releases the directory. */
const PAUSES_MS = [10, 50, 100, 200, 400, 800];

export async function attach(directory: Directory, request: Request): Promise<Attachment> {
  let failures = 0;
  for (;;) {
    const hold = await Hold.take(directory.path);
    const answer = await hold?.request(request);
    if (hold !== undefined && typeof answer === 'object') return { hold, grant: answer };
    // The directory was in use by a server that has now made way.
    if (answer === 'ended') failures = 0;

    const started = await start(directory, request);
    if (!(started instanceof KvorumError)) return started;
    const pauseMs = PAUSES_MS[failures];
    if (started.code !== 'unavailable' || pauseMs === undefined) throw started;
    failures += 1;
    await delay(pauseMs);
  }
}

async function start(directory: Directory, request: Request): Promise<Attachment | KvorumError> {
  const launch = new ServerLaunch(directory);
  // The port is known to be this server's, so its greeting needs no timeout.
  const hold = (await launch.hasClaimed()) ? await Hold.take(directory.path, 0) : undefined;
  launch.release();
  const answer = await hold?.request(request);
  if (hold === undefined || typeof answer !== 'object') return launch.failure();
  launch.detach();
  return { hold, grant: answer, launch };
}
