/**
 * The file `PORTS`, which keeps the Redis port and its password from run to run, because Redis clients reconnect.
 * Losing the file only changes both, so it is not synced.
 */
import { readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { retryIfHeld } from '@kvorum/client/held-files/internal';
import type { RedisLogin } from '@kvorum/common/internal';
import { LOOPBACK } from '@kvorum/common/internal';
import { claimPort } from '../adapters/http/port-claim.ts';
import { isOpenToOthers } from './private-files.ts';

/** It holds JSON, but tools such as nodemon restart the application when a `.json` file changes. */
const NAME = 'PORTS';

interface Content {
  readonly redisPort: number;
  readonly redisPassword: string;
  readonly directoryId: string;
}

/**
 * Returns the login of the previous run, if it can be used again. A copy of a directory gets its own. So does a
 * directory whose port is taken, because clients may have sent the password to the program there.
 */
export async function reusableLogin(directory: string, directoryId: string): Promise<RedisLogin | undefined> {
  try {
    const file = path.join(directory, NAME);
    const content = JSON.parse(readFileSync(file, 'utf8')) as Partial<Content>;
    const { redisPort: port, redisPassword: password } = content;
    if (content.directoryId !== directoryId || isOpenToOthers(statSync(file).mode)) return undefined;
    if (typeof port !== 'number' || port === 0 || typeof password !== 'string' || password === '') return undefined;
    await claimPort({ host: LOOPBACK, port });
    return { port, password };
  } catch {
    return undefined;
  }
}

export async function saveLogin(directory: string, directoryId: string, { port, password }: RedisLogin): Promise<void> {
  const file = path.join(directory, NAME);
  const fresh = `${file}.new`;
  const content: Content = { redisPort: port, redisPassword: password, directoryId };
  await retryIfHeld(() => rmSync(fresh, { force: true }));
  writeFileSync(fresh, `${JSON.stringify(content)}\n`, { mode: 0o600, flag: 'wx' });
  await retryIfHeld(() => renameSync(fresh, file));
}
