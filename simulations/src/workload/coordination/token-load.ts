/**
 * The one application with a token. Nobody else writes its keys, so a change's key tells which author the history must
 * show.
 */
import { encodeUtf8, NO_EXPIRY } from '@kvorum/common';
import { atomic } from './application.ts';
import type { Program } from './applications.ts';

export const ADMIN_HASH = 'ad'.repeat(32);

const PREFIX = 'admin/';

export function authorOf(key: string): string {
  return key.startsWith(PREFIX) ? 'admin' : '';
}

/** Ignores the replies: a spare has no token table, and refuses the token. */
export const tokenLoad: Program = {
  run(app) {
    const { random, spansGroups, world } = app.host;
    const put = (name: string) =>
      ({ type: 'put', key: encodeUtf8(PREFIX + name), value: encodeUtf8(app.host.freshValue()) }) as const;
    const operation = (name: string) => ({ ...put(name), expiry: NO_EXPIRY });
    const names = spansGroups ? ['a', 'b', 'c'] : ['{a}0', '{a}1'];
    world.network.tokenHashes.set(app.process, ADMIN_HASH);
    app.repeat((done) => app.submit(put(random.pick(names)), done));
    app.repeat((done) => app.submit(atomic([], names.map(operation)), done));
  },
};
