/** A fence or a recovery that ends more leased keys than one entry may remove. */
import { encodeRestoreMarker } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import {
  fence,
  grant,
  leased,
  lock,
  names,
  putAll,
  putWith,
  renew,
  Rig,
  VERSION_4,
  VERSION_5,
} from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { sampleOf } from '@kvorum/test-support/sample';

const LEASES = [1, 2, 3, 4, 5, 6];

const endings: [string, (rig: Rig) => unknown][] = [
  ['a fence', (rig) => rig.run(fence())],
  ['a recovery', (rig) => Object.assign(rig, { header: undefined }).apply([{ type: 'recover', after: 0 }])],
];

describe.each(sampleOf(endings, 2))('%s', (_, end) => {
  function ended(header = VERSION_5) {
    const rig = Object.assign(new Rig(), { header });
    for (const id of LEASES) rig.runAll([grant(id), lock('l', id), putAll(names(1000, `${id}`), leased(id))]);
    end(rig.reopen());
    rig.header = header;
    rig.takeEvents();
    return rig;
  }
  const partsOf = (rig: Rig) => rig.state.coordination?.tables.leases.size;

  it('removes all leases in one entry at cluster version 4, and only some at version 5', () => {
    expect([VERSION_4, VERSION_5].map(ended).map(partsOf)).toEqual([0, 5]);
  });

  it.each([false, true])('hides all leased keys and locks at once, with no later event (restart: %s)', (restarts) => {
    const rig = restarts ? ended().reopen() : ended();
    expect(LEASES.flatMap((id) => rig.get(`${id}000000`) ?? [])).toEqual([]);
    expect(rig.lock('l')).toMatchObject({ holders: [], waiting: 0 });
    expect(rig.runAll([renew(6), putWith('k', leased(5)), put('6000000', 'new')])).toMatchObject([
      { leases: [undefined] },
      { code: 'lease-expired' },
      { type: 'written' },
    ]);
    expect(rig.takeEvents()).toEqual([expect.stringContaining('put 6000000=new')]);
    expect(LEASES.flatMap(() => rig.tick(0))).toEqual([]);
    expect([rig.reopen().state.coordination?.leaseBytes, rig.get('6000000')]).toEqual([0, 'new']);
  });

  it('lets a later restore write keys of the same names', () => {
    const rig = ended();
    const restore = rig.state.coordination?.tables.keys.restore;
    const marker = { digest: '0'.repeat(64), clusterId: 'c', madeMs: 0, keys: 1, restored: 0, resumable: true };
    restore?.replaceMarker(0, encodeRestoreMarker(marker), 1);
    LEASES.forEach(() => rig.tick(0));
    expect([partsOf(rig), restore?.mayRestore(b('6000000'), undefined)]).toEqual([0, true]);
  });
});
