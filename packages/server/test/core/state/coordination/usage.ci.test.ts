import { mapKeyToBytes as raw, NO_KEY } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { atomic, Rig, ttl, VERSION_5 } from '@kvorum/test-support/core/rig';
import { runsOf } from '@kvorum/test-support/sample';

const PREFIXES = ['a', 'a/', 'a/b', 'b'];
const IDS = ['{aaaaaaaaaaaaaaaa}', '{bbbbbbbbbbbbbbbb}'];
const SPACE = `${hiddenKinds.named}3`;

const name = fc.constantFrom('a', 'a/', 'a/a', 'a/b', 'a/b/c', 'a/c', 'a0', 'b', 'c');
const userKey = fc.tuple(fc.constantFrom('', SPACE), name).map((parts) => parts.join(''));
const pageKey = fc
  .tuple(fc.constantFrom(...IDS), fc.constantFrom('', '1', '2'))
  .map(([id, page]) => hiddenKinds.attachment + id + page);
const ownerKey = fc.constantFrom(...IDS.map((id) => hiddenKinds.owner + id));
const action = fc.oneof(
  fc.record({ key: fc.oneof(userKey, pageKey), value: fc.option(fc.string()), expires: fc.boolean() }),
  fc.record({ key: name, value: fc.option(fc.string()) }),
  fc.record({ key: ownerKey, value: fc.option(userKey) }),
  fc.constantFrom('flush', 'reopen'),
);

function useIn(model, prefix) {
  const use = { keys: 0, bytes: 0 };
  for (const [key, value] of model) {
    const id = IDS.find((each) => key.includes(each));
    const counted = (id ? model.get(hiddenKinds.owner + id) : key)?.replace(SPACE, '');
    if (!counted?.startsWith(prefix)) continue;
    use.keys += id ? 0 : 1;
    use.bytes += (id ? key : counted).length + value.length;
  }
  return use;
}

it('quota usage matches a model after each flush, and is never underestimated before it', () => {
  const property = fc.property(fc.array(action, { maxLength: 60, size: 'max' }), (actions) => {
    const rig = new Rig();
    rig.header = VERSION_5;
    rig.tick(1);
    for (const tally of rig.state.coordination.usage.track(PREFIXES)) tally.isCounted = true;
    const model = new Map();
    const report = (isExact) => rig.state.query({ type: 'quota-use', key: NO_KEY, epoch: 0, isExact }).uses;
    for (const next of [...actions, 'flush']) {
      if (typeof next === 'string') {
        for (const { prefix, stored, pending } of report(false))
          for (const measure of ['keys', 'bytes'])
            expect(stored[measure] + pending[measure]).toBeGreaterThanOrEqual(useIn(model, prefix)[measure]);
        rig[next]();
        expect(report(true).map(({ stored }) => stored)).toEqual(PREFIXES.map((prefix) => useIn(model, prefix)));
      } else if (next.value === null) {
        rig.run({ type: 'delete', key: raw(next.key) });
        model.delete(next.key);
      } else {
        const put = { type: 'put', key: raw(next.key), value: raw(next.value) };
        rig.run(next.expires ? atomic([{ ...put, expiry: ttl(1e9) }]) : put);
        model.set(next.key, next.value);
      }
    }
  });
  fc.assert(property, { seed: 1, numRuns: runsOf(300) });
});

it('a quick survey reports a key as pending if it is not flushed yet', () => {
  const rig = new Rig();
  rig.header = VERSION_5;
  rig.tick(1);
  for (const tally of rig.state.coordination.usage.track(['a/'])) tally.isCounted = true;
  rig.run({ type: 'put', key: raw('a/key'), value: raw('value') });
  const { uses } = rig.state.query({ type: 'quota-use', key: NO_KEY, epoch: 0, isExact: false });
  expect(uses).toMatchObject([{ stored: { keys: 0 }, pending: { keys: 1 } }]);
});
