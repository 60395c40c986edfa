/** TTLs across downtime, in whole nodes on a manual clock. The cluster has one partition. */
import type { Command, GroupRequest, Query, ReplyBody } from '@kvorum/common';
import { encodeCommands, settingsWith, Writer } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { grant, GROUP, leased, putWith, ttl } from '@kvorum/test-support/core/rig';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b, historyOf, put, setHistory } from '@kvorum/test-support/core/values';
import { decodePeerFrame, writePeerMessage } from '../../../src/core/index.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const ALL = [1, 2, 3];

class Rig {
  readonly cluster: MemoryCluster;
  readonly #ports: readonly number[];
  readonly #session: number;
  #sequence = 0;

  /** The key `hour` has a TTL of an hour, and `long` one of 100 days. */
  constructor(size = 3, hasTtls = true, options = {}) {
    this.#ports = ALL.slice(0, size);
    this.cluster = MemoryCluster.form(size, { partitions: 1, ...options });
    const reply = this.#ask({ type: 'open-session', group: GROUP });
    this.#session = reply?.type === 'session' ? reply.session : 0;
    this.run(put('plain', 'v'));
    if (hasTtls) this.run(putWith('hour', ttl(HOUR_MS)), putWith('long', ttl(100 * DAY_MS)));
    this.cluster.run(300);
  }

  /** Waits for one. */
  leader(): number {
    const find = () => this.#ports.find((port) => this.cluster.server(port).running?.group(GROUP)?.serves === true);
    this.cluster.until(() => find() !== undefined);
    return find() ?? 0;
  }

  get logLength(): number {
    return this.cluster.server(this.leader()).node.group(GROUP)?.log?.logLength ?? 0;
  }

  #ask(request: GroupRequest, port = this.leader()): ReplyBody | undefined {
    return this.cluster.ask(port, toGroup(request));
  }

  run(...commands: Command[]): ReplyBody | undefined {
    const floor = this.#sequence + 1;
    const block = encodeCommands(commands.map((command) => ({ sequence: (this.#sequence += 1), command })));
    return this.#ask({ type: 'execute', group: GROUP, session: this.#session, floor, after: 0, commands: block });
  }

  query(query: Query): ReplyBody | undefined {
    return this.#ask({ type: 'read', group: GROUP, query });
  }

  readAt(port: number, key: string): ReplyBody | undefined {
    const query = { type: 'get', key: b(key) } as const;
    return this.#ask(
      { type: 'local-read', group: GROUP, query, floor: 0, ageMsMax: undefined, after: undefined },
      port,
    );
  }

  /** Rounded to whole hours; undefined for an absent key. */
  hoursLeft(key: string): number | undefined {
    const reply = this.query({ type: 'ttl', key: b(key) });
    if (reply?.type !== 'ttl') throw new Error(`the read failed: ${JSON.stringify(reply)}`);
    return reply.found && Math.round((reply.found.expiresInMs ?? Infinity) / HOUR_MS);
  }

  /** The hours that `long` has counted. */
  get countedHours(): number {
    return 2400 - (this.hoursLeft('long') ?? 0);
  }

  /** Kills all nodes, moves their clocks by these amounts, and starts some of them. */
  restart(downMs: number | readonly number[], started = this.#ports): void {
    this.cluster.kill(...this.#ports.filter((port) => this.cluster.server(port).running !== undefined));
    for (const port of this.#ports)
      this.cluster.moveWallClock(port, typeof downMs === 'number' ? downMs : (downMs[port - 1] ?? 0));
    for (const port of started) this.cluster.start(port);
  }
}

describe.each([1, 3])('with %i nodes', (size) => {
  it('the first read counts the downtime, which leases and sessions ignore, and no later start repeats', () => {
    const rig = new Rig(size);
    rig.run(grant(1, 10_000), putWith('leased', leased(1)));
    rig.restart(2 * HOUR_MS);
    expect([rig.hoursLeft('hour'), rig.countedHours, rig.hoursLeft('leased')]).toEqual([undefined, 2, 0]);
    expect(rig.run(put('plain', 'w'))).toMatchObject({ results: [{ type: 'written' }] });
    rig.restart(0);
    expect(rig.countedHours).toBe(2);
  });

  it('a suspension counts, and a jump of a running clock does not', () => {
    const rig = new Rig(size);
    for (const port of ALL) rig.cluster.moveWallClock(port, DAY_MS);
    expect(rig.hoursLeft('hour')).toBe(1);
    rig.cluster.suspend(2 * HOUR_MS);
    expect([rig.hoursLeft('hour'), rig.countedHours]).toEqual([undefined, 2]);
  });

  it.each([20, -20])('a running clock that is set by %i days does not falsify the next downtime', (days) => {
    const rig = new Rig(size);
    for (const port of ALL) rig.cluster.moveWallClock(port, days * DAY_MS);
    rig.cluster.run(1000);
    rig.restart(2 * HOUR_MS);
    expect(rig.countedHours).toBe(2);
  });

  it('one credit is at most 30 days, and the status and the log show the remainder', () => {
    const rig = new Rig(size);
    rig.restart(400 * DAY_MS);
    expect(rig.countedHours).toBe(30 * 24);
    const { warnings, groups } = rig.cluster.server(rig.leader()).node.report();
    expect(warnings).toEqual([expect.stringContaining('expire 370 days late')]);
    expect(rig.cluster.server(rig.leader()).log).toContain('expire 370 days late');
    expect((groups[GROUP]?.uncreditedMs ?? 0) / DAY_MS).toBeCloseTo(370);
    rig.restart(0);
    expect(rig.countedHours).toBe(30 * 24);
  });

  it('a clock that has stepped back counts nothing, and then counts from its new time', () => {
    const rig = new Rig(size);
    rig.restart(-DAY_MS);
    expect(rig.countedHours).toBe(0);
    rig.restart(2 * HOUR_MS);
    expect(rig.countedHours).toBe(2);
  });

  it('a group without deadlines appends nothing, and its credit spares the keys that are written later', () => {
    const rig = new Rig(size, false);
    const { logLength } = rig;
    rig.restart(DAY_MS);
    expect([rig.hoursLeft('plain'), rig.logLength]).toEqual([Infinity, logLength]);
    rig.run(putWith('hour', ttl(HOUR_MS)));
    rig.restart(0);
    expect(rig.hoursLeft('hour')).toBe(1);
  });
});

it.each(ALL)('the wrong clock of node %i neither adds downtime nor hides it', (wrong) => {
  const rig = new Rig();
  const downWith = (errorMs: number) => ALL.map((port) => 2 * HOUR_MS + (port === wrong ? errorMs : 0));
  rig.restart(downWith(400 * DAY_MS));
  expect(rig.countedHours).toBe(2);
  rig.restart(downWith(-800 * DAY_MS));
  expect(rig.countedHours).toBe(4);
  rig.restart(downWith(DAY_MS), [wrong, (wrong % 3) + 1]);
  expect(rig.countedHours).toBe(6);
});

it('downtime that a leader has not counted does not shorten a later TTL', () => {
  const rig = new Rig();
  rig.restart([-DAY_MS, DAY_MS, DAY_MS], [1, 2]);
  rig.run(putWith('later', ttl(HOUR_MS)));
  rig.restart(0, [2, 3]);
  expect(rig.hoursLeft('later')).toBe(1);
});

describe.each([
  { loss: 'the cap has cut', downMs: [40 * DAY_MS, 40 * DAY_MS, 40 * DAY_MS] },
  { loss: 'a clock that was behind has hidden', downMs: [0, DAY_MS, DAY_MS] },
])('downtime that $loss', ({ downMs }) => {
  it.each([
    [1, 3],
    [3, 1],
  ])('does not return through a clock that is ahead and a member that was down (start of %i, %i)', (...started) => {
    const rig = new Rig();
    rig.restart(downMs, [1, 2]);
    rig.run(putWith('later', ttl(3 * HOUR_MS)));
    rig.cluster.run(300);
    rig.restart([DAY_MS + HOUR_MS, HOUR_MS, HOUR_MS], started);
    expect(rig.hoursLeft('later')).toBe(2);
  });
});

it('a member that has caught up after a loss of time counts the next downtime in full', () => {
  const rig = new Rig();
  rig.restart([DAY_MS, 0, 0], [1, 2]);
  rig.run(put('plain', 'w'));
  rig.cluster.start(3);
  rig.cluster.run(1000);
  rig.restart(2 * HOUR_MS, [2, 3]);
  expect(rig.countedHours).toBe(2);
});

describe('a member that gets a replica snapshot after a loss of time', () => {
  function withoutTimeMessages(frame: Uint8Array): Uint8Array {
    const writer = new Writer();
    for (const message of decodePeerFrame(frame)) if (message.type !== 'time') writePeerMessage(writer, message);
    return writer.finish();
  }

  /** The cap cuts ten days while `absent` is down. The logs then drop every entry that names the loss. */
  function installing(absent: number, isToldTime: boolean): Rig {
    const limits = { sharesPerGroupMax: 1, retainedEntriesMax: 1 };
    const rig = new Rig(3, true, { settings: settingsWith({ limits, timings: { deadAfterMs: 0 } }) });
    rig.restart(
      40 * DAY_MS,
      ALL.filter((port) => port !== absent),
    );
    for (let writes = 0; writes < 24; writes += 1) rig.run(putWith('later', ttl(3 * HOUR_MS)));
    rig.cluster.run(2000);
    const { logLength } = rig;
    if (!isToldTime) rig.cluster.tamper = (_from, _to, frame) => withoutTimeMessages(frame);
    const server = rig.cluster.start(absent);
    rig.cluster.until(() => server.node.group(GROUP).log.logLength === logLength);
    rig.cluster.run(100);
    rig.cluster.tamper = undefined;
    expect(server.log).toContain('requests a snapshot');
    return rig;
  }

  it('does not bring that time back as a leader, with a clock that is ahead', () => {
    const rig = installing(2, false);
    rig.restart([DAY_MS + HOUR_MS, HOUR_MS, HOUR_MS], [1, 2]);
    expect([rig.leader(), rig.hoursLeft('later')]).toEqual([2, 2]);
  });

  it('counts the next downtime in full as a follower', () => {
    const rig = installing(3, true);
    rig.restart(HOUR_MS, [2, 3]);
    expect([rig.leader(), rig.hoursLeft('later')]).toEqual([2, 2]);
  });
});

it('a member that lacks the last entry from before the downtime still counts that downtime', () => {
  const rig = new Rig();
  const leader = rig.leader();
  const lagging = (leader % 3) + 1;
  rig.cluster.isolate(lagging);
  rig.run(put('plain', 'w'));
  rig.cluster.isolate(lagging, false);
  rig.restart(2 * HOUR_MS, [leader, lagging]);
  expect(rig.countedHours).toBe(2);
});

it('a restarted member serves weak reads of keys with a TTL only after the credit', () => {
  const rig = new Rig();
  // The members flush, so that their states hold the keys at their start.
  rig.cluster.run(11_000);
  rig.restart(2 * HOUR_MS, [3]);
  rig.cluster.run(300);
  expect(rig.readAt(3, 'plain')).toMatchObject({ found: { value: b('v') } });
  expect(rig.readAt(3, 'hour')).toMatchObject({
    code: 'behind',
    message: expect.stringContaining('which keys expired'),
  });
  rig.cluster.start(1);
  rig.leader();
  expect([rig.readAt(3, 'hour'), rig.readAt(3, 'long')]).toMatchObject([
    { found: undefined },
    { found: { value: b('v') } },
  ]);
});

it('a credit ages neither the history, nor its holds, nor retained collections', () => {
  const rig = new Rig(1);
  rig.run({ type: 'history-hold', key: b('plain'), end: undefined, id: 1, isHeld: true });
  rig.restart(20 * DAY_MS);
  expect(rig.query(historyOf('hour', 'hous'))).toMatchObject({ changes: [{ type: 'expired' }, { type: 'put' }] });
  expect(rig.run(setHistory({ isDetailed: true }))).toMatchObject({
    results: [{ heldForMs: expect.closeTo(HOUR_MS, -4) as number }],
  });
  const resumedMs = rig.cluster.server(1).node.historyLimitsOf(GROUP)?.resumedMs ?? 0;
  expect((resumedMs - rig.cluster.clock.wallMs()) / DAY_MS).toBeCloseTo(20);
});
