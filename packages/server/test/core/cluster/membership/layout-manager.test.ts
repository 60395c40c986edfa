import { defaultSettings } from '@kvorum/common';
import { ListLogger } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import { LayoutManager } from '../../../../src/core/cluster/membership/layout-manager.ts';

it('dials every member that has reported a new address, while the metadata group records none', () => {
  const layout = layoutOf(1);
  const [self, second, third] = layout.nodes;
  let dialled;
  let proposals = 0;
  const manager = new LayoutManager(
    { logger: new ListLogger(), transport: {} },
    { ...self, self: self.id, layout, protocols: new Map(), settings: defaultSettings },
    { submit: () => (proposals += 1), connect: ({ nodes }) => (dialled = nodes.map(({ address }) => address)) },
  );
  const [secondAddress, thirdAddress] = [2002, 2003].map((port) => ({ host: 'elsewhere', port }));
  for (let round = 0; round < 2; round += 1) {
    manager.noteAddress(third.instance, thirdAddress);
    manager.noteAddress(second.instance, secondAddress);
    expect(dialled).toEqual([self.address, secondAddress, thirdAddress]);
  }
  expect(proposals).toBe(4);
  expect(manager.current).toBe(layout);
});
