import type { GroupRequest } from '@kvorum/common';
import { encodeCommands, settingsWith } from '@kvorum/common';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { keyIn } from '@kvorum/test-support/core/values';

const GROUP = 1;

it('an elected replica that needs a snapshot lets another member lead', () => {
  const limits = {
    sharesPerGroupMax: 1,
    retainedEntriesMax: 1,
    snapshotBytesPerSecond: 1000,
    snapshotChunkBytes: 1000,
  };
  const cluster = MemoryCluster.form(3, { settings: settingsWith({ limits }) });
  const [lagging = 0, ...others] = cluster.layout.groups[GROUP]?.members ?? [];
  const leader = () => others.find((port) => cluster.server(port).running?.report().groups[GROUP]?.leading);
  const ask = (request: GroupRequest) => cluster.ask(leader() ?? 0, { type: 'group', forward: true, request });
  const write = (value: Uint8Array) => {
    const opened = ask({ type: 'open-session', group: GROUP });
    if (opened?.type !== 'session') return opened;
    const command = { type: 'put', key: keyIn(cluster.layout, GROUP), value } as const;
    const commands = encodeCommands([{ sequence: 1, command }]);
    return ask({ type: 'execute', group: GROUP, session: opened.session, floor: 1, after: 0, commands });
  };
  cluster.isolate(lagging);
  cluster.run(3000);
  for (let count = 0; count < 4; count += 1) write(new Uint8Array(100_000));
  cluster.run(5000);

  // After a restart, the others leave the first election to the preferred member.
  cluster.kill(...others);
  cluster.isolate(lagging, false);
  for (const port of others) cluster.start(port);
  cluster.until(() => cluster.server(lagging).log.includes(`requests a snapshot of group ${GROUP}`));
  cluster.run(3000);
  expect(others).toContain(leader());
  expect(write(Uint8Array.of(1))).toMatchObject({ type: 'results' });
});
