/**
 * Waits until a key satisfies a predicate, by watching the key from its current state.
 */
import { KvorumError } from '@kvorum/common';
import { waiting } from '../../core/steps/steps.ts';
import { badArgument, checkSignal, checkTimeout, keyBytes } from '../../calls/options/arguments.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { Bytes } from '../../calls/key-value.ts';
import { entryOf } from './mirror-entry.ts';
import { OpenWatch } from './open-watch.ts';
import type { MirrorEntry, WaitForOptions, Watch, Watching } from './watch.ts';
import type { ClientScope } from '../../calls/client-scope.ts';

type Predicate = Parameters<Watching['waitFor']>[1];

export async function waitFor(
  scope: ClientScope,
  key: Bytes,
  predicate: Predicate,
  options: WaitForOptions,
): Promise<MirrorEntry | undefined> {
  const signal = checkSignal(options);
  const timeoutMs = checkTimeout(options.timeoutMs ?? Infinity);
  if (typeof predicate !== 'function') throw badArgument('the predicate must be a function', predicate);
  const watch = new OpenWatch(scope, { key: keyBytes(key), start: 'state' });
  const match = firstMatch(watch, predicate);
  // The timer and the signal also end the wait while an asynchronous predicate is running.
  const wait = waiting<void>((finish) => {
    void Promise.allSettled([match]).then(() => finish());
    const message = `the key did not satisfy the predicate within ${timeoutMs} ms`;
    return [
      scope.context.clock.setTimer(timeoutMs, () =>
        finish(new KvorumError('timeout', message, { outcome: 'not-applied' })),
      ),
    ];
  });
  try {
    await toPromise(wait, signal, 'the wait');
    return await match;
  } finally {
    match.catch(() => undefined);
    await watch.close();
  }
}

async function firstMatch(watch: Watch, predicate: Predicate): Promise<MirrorEntry | undefined> {
  /** False until an event has shown the key's state. If `synced` comes first, the key is absent. */
  let isKnown = false;
  for await (const event of watch) {
    if (event.type === 'reset') isKnown = false;
    if (!('key' in event) && (event.type !== 'synced' || isKnown)) continue;
    isKnown = true;
    const entry = event.type === 'put' ? entryOf(event) : undefined;
    if (await predicate(entry)) return entry;
  }
  throw new KvorumError('closed', 'the client was closed');
}
