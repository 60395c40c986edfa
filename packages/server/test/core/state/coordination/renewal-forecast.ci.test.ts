import fc from 'fast-check';
import { expect, it } from 'vitest';
import { execute, fence, grant, link, lock, renew, revoke, Rig, VERSION_5 } from '@kvorum/test-support/core/rig';
import type { LoggedCommand } from '../../../../src/core/index.ts';
import { RenewalForecast } from '../../../../src/core/state/leases/renewal-forecast.ts';

const requests: LoggedCommand[] = [
  ...[1, 2, 3].flatMap((id) =>
    [grant(id), link(id), link(id, 2), link(id, 2, 9), lock('name', id), revoke(id)].map((each) => execute([each])),
  ),
  execute([fence()]),
  { type: 'recover', after: 0 },
];
const renewals = [renew(1), renew(2), renew(3), renew(1, 2)].flatMap((command) => [
  execute([command]),
  execute([command], 7),
  { ...execute([command]), session: 99 },
]);
const entry = fc.record({
  elapsedMs: fc.constantFrom(100, 500),
  outageMs: fc.constantFrom(0, 100),
  commands: fc.array(fc.oneof(fc.constantFrom(...renewals), fc.constantFrom(...requests)), { maxLength: 2 }),
});

it('the forecast result of a lease renewal equals the result of applying its entry', () => {
  let foreseen = 0;
  const property = fc.property(fc.array(entry, { minLength: 6 }), (entries) => {
    const rig = new Rig();
    rig.header = VERSION_5;
    rig.runAll([grant(1), grant(2), link(2, 2)]);
    const forecast = new RenewalForecast(rig.state.coordination!.leases, rig.state.applied.leaseMs, (request) =>
      rig.state.hasKeysOf(request),
    );
    const results = entries.map((each) => forecast.read(each));
    for (const [place, { commands, elapsedMs, outageMs }] of entries.entries()) {
      const [reply] = rig.apply(commands, elapsedMs, outageMs);
      if (results[place] === undefined) continue;
      foreseen += 1;
      expect(reply).toEqual({ type: 'results', results: [results[place]] });
    }
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
  expect(foreseen).toBeGreaterThan(200);
});
