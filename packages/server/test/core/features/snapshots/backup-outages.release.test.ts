/** How backups and snapshot scans outlast outages, in virtual time. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { readBlocks } from '../../../../../client/src/backup/backup-file.ts';
import { refusal } from '../../../../src/core/messages/replies.ts';
import { PinReads } from '../../../../src/core/features/snapshots/pin-reads.ts';
import { BackupRig, CLIENT, KEYS } from '@kvorum/test-support/core/backup-rig';

/** The leader of group 1. */
const COORDINATOR = 2;
const OVER_SHARE = refusal('busy', "this client's reads exceed its share of the node's time");
const AT_FIRST_ATTEMPT = { kind: 'snapshot', keys: KEYS.length, attempts: 1 };

function cutFor(rig: BackupRig, ms: number, isCut: BackupRig['isCut']): void {
  const endMs = rig.nowMs + ms;
  rig.isCut = (one, other) => rig.nowMs < endMs && isCut(one, other);
}

async function addKeys(rig: BackupRig, count: number): Promise<void> {
  await rig.wait(Promise.all(Array.from({ length: count }, (_, place) => rig.client.put(`key/more/${place}`, 'old'))));
}

describe('a backup', () => {
  it.each([1, 3])('of %i partitions keeps its snapshot when its connections are reset', async (partitions) => {
    const rig = await BackupRig.start(partitions);
    expect(await rig.backUp(() => rig.resetConnections())).toMatchObject(AT_FIRST_ATTEMPT);
    await rig.wait(rig.sleep(100));
    expect(rig.openViews).toBe(0);
  });

  it('counts a TTL from its header, also if its snapshot is taken later', async () => {
    const rig = await BackupRig.start();
    await rig.wait(rig.client.put('timed', '', { ttlMs: 60_000 }));
    const ttlsMs: number[] = [];
    const read = async (): Promise<void> => {
      for await (const block of readBlocks(rig.client.backup())) {
        if (block.type === 'begin') await rig.sleep(5000);
        if (block.type === 'entries') ttlsMs.push(...block.entries.flatMap(({ expiresInMs }) => expiresInMs ?? []));
      }
    };
    await rig.wait(read());
    expect(ttlsMs.map((ms) => Math.ceil(ms / 2000) * 2000)).toEqual([60_000]);
  });

  it('keeps its snapshot while the client reaches no node for 20 s', async () => {
    const rig = await BackupRig.start();
    expect(await rig.backUp(() => cutFor(rig, 20_000, (one) => one === CLIENT))).toMatchObject(AT_FIRST_ATTEMPT);
  });

  it.each([COORDINATOR, 3])('that has read for 20 s waits 15 s for a silent n%i', { tags: 'release' }, async (node) => {
    const rig = await BackupRig.start();
    const backup = await rig.backUp(() => rig.sleep(20_000).then(() => cutFor(rig, 15_000, (one) => one === node)));
    expect(backup).toMatchObject(AT_FIRST_ATTEMPT);
    expect(backup.tookMs).toBeGreaterThan(35_000);
  });

  it('starts over at once when its coordinator has stopped', async () => {
    const rig = await BackupRig.start();
    const backup = await rig.backUp(() => rig.sleep(10_000).then(() => rig.kill(COORDINATOR)));
    expect(backup).toMatchObject({ keys: KEYS.length, attempts: 2 });
    expect(backup.tookMs).toBeLessThan(12_000);
  });

  it('pauses writers only briefly when a leader has a slow disk', { tags: 'release' }, async () => {
    const rig = await BackupRig.start();
    rig.startWriting();
    rig.slowDisk(2, 600);
    await rig.wait(rig.sleep(1000));
    expect(await rig.backUp()).toMatchObject(AT_FIRST_ATTEMPT);
    expect(rig.cluster.server(2).metrics.quantile('snapshot_pause_seconds', 1)).toBeLessThan(0.06);
  });

  it('succeeds within one timeout, and warns that it lacks the settings, while no write commits', async () => {
    const rig = await BackupRig.start();
    const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    onTestFinished(() => emitWarning.mockRestore());
    for (const node of [1, 2, 3]) rig.slowDisk(node, 5000);
    const backup = await rig.backUp(undefined, { timeoutMs: 500 });
    expect(backup).toMatchObject(AT_FIRST_ATTEMPT);
    expect(backup.tookMs).toBeLessThan(1000);
    expect(emitWarning.mock.calls).toEqual([[expect.stringContaining('but not the settings'), expect.anything()]]);
  });

  it('without a quorum names the missing nodes within seconds, and goes on when one returns', async () => {
    const rig = await BackupRig.start();
    rig.kill(1);
    rig.kill(3);
    const onWait = vi.fn(() => void rig.cluster.start(3));
    const backup = await rig.backUp(undefined, { onWait });
    expect(onWait.mock.calls).toEqual([[expect.stringMatching(/is waiting.*no quorum.*n2 cannot reach n1, n3/)]]);
    expect(backup.tookMs).toBeLessThan(5000);
  });

  it(
    'reads large groups side by side, and a page waits beyond its timeout behind the others',
    { tags: 'release' },
    async () => {
      const rig = await BackupRig.start();
      await addKeys(rig, 3600);
      const { add } = PinReads.prototype;
      const busyUntilMs = rig.nowMs + 3000;
      const groupsAsked = new Set<PinReads>();
      const spy = vi.spyOn(PinReads.prototype, 'add').mockImplementation(function (query, read, waiter) {
        if (rig.nowMs >= busyUntilMs) return add.call(this, query, read, waiter);
        groupsAsked.add(this);
        return query.key.length === 0 ? add.call(this, query, read, waiter) : waiter.reply(OVER_SHARE);
      });
      onTestFinished(() => spy.mockRestore());
      for (let ms = 0; ms < 3000; ms += 500) void rig.sleep(ms).then(() => rig.client.count({ prefix: 'other' }));
      expect(await rig.backUp(undefined, { timeoutMs: 1000 })).toMatchObject({ keys: KEYS.length + 3600, attempts: 1 });
      expect(groupsAsked.size).toBeGreaterThan(1);
    },
  );
});

describe('a snapshot scan', () => {
  async function begun() {
    const rig = await BackupRig.start();
    // A reply of three partitions has four pages, and each partition must need several replies.
    await addKeys(rig, 4000);
    const scan = rig.client.scan({ snapshot: true });
    await rig.wait(scan.next());
    const countRest = async (): Promise<number> => {
      let count = 0;
      while ((await scan.next()).done !== true) count += 1;
      return count;
    };
    return { rig, rest: () => rig.wait(countRest()) };
  }

  it.each(['scan', 'backup'])('is released when the signal of a %s aborts, although nobody reads on', async (call) => {
    const rig = await BackupRig.start();
    const before = rig.openViews;
    const controller = new AbortController();
    const items = rig.client[call]({ snapshot: true, signal: controller.signal });
    while (rig.openViews === before) await rig.wait(items.next());
    controller.abort();
    await rig.wait(rig.sleep(100));
    expect(rig.openViews).toBe(before);
  });

  it('keeps reading the same snapshot after its connection is reset', async () => {
    const { rig, rest } = await begun();
    rig.resetConnections();
    await rig.wait(rig.client.deletePrefix('key/'));
    expect(await rest()).toBe(KEYS.length + 3999);
  });

  it('fails with snapshot-expired if its coordinator stays silent', async () => {
    const { rig, rest } = await begun();
    rig.isCut = (one) => one === COORDINATOR;
    await expect(rest()).rejects.toMatchObject({ code: 'snapshot-expired' });
  });

  it('releases its snapshot when the client closes', async () => {
    const { rig } = await begun();
    await rig.wait(rig.client.close({ timeoutMs: 0 }).then(() => rig.sleep(100)));
    expect(rig.openViews).toBe(0);
  });
});
