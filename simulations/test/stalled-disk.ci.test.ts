/** When a disk hangs or is full, the log must blame the disk and not the network. */
import { encodeUtf8 } from '@kvorum/common';
import { expect, it } from 'vitest';
import { processName } from '../src/world/process-name.ts';
import { World } from '../src/world/world.ts';

/** Commits then take seconds. */
const HANGING = 10_000;

class Rig {
  readonly world = new World({ seed: 1, nodes: 3, partitions: 1, replication: 3 });
  readonly leader: number;
  readonly follower: number;
  readonly lines: string[] = [];

  constructor() {
    const { world } = this;
    world.startAll();
    world.runFor(5000);
    const leads = (process: number): boolean => world.node(process)?.group(1)?.serves === true;
    this.leader = world.processes.findIndex(leads);
    this.follower = world.processes.findIndex((process) => !leads(process));
    const note = world.note.bind(world);
    world.note = (line) => {
      this.lines.push(line);
      note(line);
    };
  }

  /** Writes a key, and lets the cluster react. */
  put(): void {
    const key = encodeUtf8('key');
    this.world.client().core.submit({ type: 'put', key, value: key }, 5000, () => undefined);
    this.world.runFor(2000);
  }

  logged(pattern: RegExp): string[] {
    return this.lines.filter((line) => pattern.test(line));
  }
}

it.each(['leader', 'follower'] as const)(
  'the hanging disk of a %s is logged there once, and so is its recovery',
  (role) => {
    const rig = new Rig();
    const name = processName(rig[role]);
    rig.world.disk(rig[role]).slowness = HANGING;
    rig.put();
    const stalled = expect.stringMatching(
      `^${name}: the disk is stalled: a WAL write has not completed for \\d+ ms`,
    ) as string;
    expect(rig.logged(/the disk/)).toEqual([stalled]);
    expect(rig.logged(/stops leading .*: its disk is stalled/).length > 0).toBe(role === 'leader');
    rig.world.disk(rig[role]).slowness = 1;
    rig.world.runFor(30_000);
    expect(rig.logged(/the disk/)).toEqual([stalled, expect.stringMatching(`^${name}: the disk responds again`)]);
    expect(rig.logged(/majority/)).toEqual([]);
  },
);

it('a full disk is logged neither as a lost majority nor as a hanging one', () => {
  const rig = new Rig();
  rig.world.disk(rig.leader).full = true;
  rig.put();
  expect(rig.logged(/stops leading .*: its disk is stalled or full/)).not.toEqual([]);
  expect(rig.logged(/majority|has not completed/)).toEqual([]);
});

it('a lost majority is still logged as one', () => {
  const rig = new Rig();
  for (const process of rig.world.processes) if (process !== rig.leader) rig.world.crash(process);
  rig.put();
  expect(rig.logged(/reaches no majority/)).not.toEqual([]);
  expect(rig.logged(/disk/)).toEqual([]);
});
