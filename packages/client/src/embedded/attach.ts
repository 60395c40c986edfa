/**
 * Gets a reference to a directory's server: to the one that runs, or else to a new one. The directory's lock decides
 * among servers that start at the same moment, and the starters of the losers attach to the winner.
 *
 * State: the starts in flight. The clients of one thread share a start, so a crash costs one process, not one for each.
 */
import { KvorumError } from '@kvorum/common';
import type { ReferenceOptions } from '@kvorum/common/internal';
import { delay } from '../adapters/system-clock.ts';
import type { Directory } from './directory.ts';
import { Reference } from './reference.ts';
import { checkPermissionModel } from './permission-model.ts';
import { ServerLaunch } from './server-launch.ts';
import { findServerProgram } from './server-program.ts';

/** The pauses after failed starts. They cover the moment in which another server claims or releases the directory. */
const PAUSES_MS = [10, 50, 100, 200, 400, 800];
/** Global, because a development server that reloads its modules leaves clients of many copies of this library. */
const STARTS = Symbol.for('kvorum.server-starts');

/** Each start resolves with its failure, or with undefined once the server serves. */
type Starts = Map<string, Promise<KvorumError | undefined>>;

export async function attach(directory: Directory, options: ReferenceOptions): Promise<Reference> {
  let failures = 0;
  for (;;) {
    const taken = await Reference.take(directory.path, options);
    if (taken instanceof Reference) return taken;
    // The directory was in use by a server that has now made way.
    if (taken === 'ended') failures = 0;

    const started = await startOrJoin(directory, options);
    if (started === undefined) continue;
    if (!(started instanceof KvorumError)) return started;
    const pauseMs = PAUSES_MS[failures];
    if (started.code !== 'unavailable' || pauseMs === undefined) throw started;
    failures += 1;
    await delay(pauseMs);
  }
}

/** Resolves with undefined if another client has started the server. */
async function startOrJoin(
  directory: Directory,
  options: ReferenceOptions,
): Promise<Reference | KvorumError | undefined> {
  const shared = globalThis as { [STARTS]?: Starts };
  shared[STARTS] ??= new Map();
  const starts = shared[STARTS];
  const key = JSON.stringify([directory.path, directory.user]);
  const inFlight = starts.get(key);
  if (inFlight !== undefined) {
    const failure = await inFlight;
    return failure && new KvorumError(failure.code, failure.message);
  }
  const started = start(directory, options).finally(() => starts.delete(key));
  const failure = started.then((outcome) => (outcome instanceof KvorumError ? outcome : undefined));
  // A rejection reaches the starter through `started`, and perhaps nobody through `failure`.
  failure.catch(() => undefined);
  starts.set(key, failure);
  return started;
}

async function start(directory: Directory, options: ReferenceOptions): Promise<Reference | KvorumError> {
  checkPermissionModel(directory);
  const launch = await ServerLaunch.start(directory, await findServerProgram(directory));
  // The server is known to be running, so its proof needs no timeout.
  const taken = (await launch.hasClaimed()) ? await Reference.take(directory.path, options, 0) : undefined;
  launch.release();
  if (!(taken instanceof Reference)) return launch.failure();
  launch.detach();
  return taken;
}
