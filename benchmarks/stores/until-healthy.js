import http from 'node:http';
import https from 'node:https';
import { setTimeout as delay } from 'node:timers/promises';

const START_MS_MAX = 60_000;

/** Resolves once the page answers with 200. `ca` verifies an https server. */
export async function untilHealthy(url, ca) {
  const isUp = () =>
    new Promise((resolve) => {
      (ca === undefined ? http : https)
        .get(url, { ca, agent: false }, (response) => resolve(response.resume().statusCode === 200))
        .on('error', () => resolve(false));
    });
  for (const endMs = performance.now() + START_MS_MAX; !(await isUp()); await delay(50))
    if (performance.now() > endMs) throw new Error(`${url} does not answer`);
}
