/** Formation behind a seed name: whole nodes on one clock, whose requests reach each other in memory. */
import type { Dialer } from '@kvorum/common';
import {
  countingRandom,
  FakeConnection,
  FakeTransport,
  ListLogger,
  ManualClock,
  MemoryLogStorage,
  MemoryNodeRecords,
  MemoryStateStorage,
  murmurDigest,
} from '@kvorum/testing';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { Node } from '../../../../src/core/index.ts';
import { nearestHost } from '../../../../src/wiring/seed-name-port.ts';

const NAME = { host: 'peers', port: 1 };
const A = '10.0.0.1';
const B = '10.0.0.2';
const C = '10.0.0.3';
const D = '10.0.0.4';

interface StartOptions {
  readonly clusterSize?: number;
  /** The node has `--advertise` with the seed name. */
  readonly advertisesName?: boolean;
  readonly lacksClusterSize?: boolean;
  readonly records?: MemoryNodeRecords;
  readonly aliases?: readonly string[];
}

class Pods {
  readonly clock = new ManualClock();
  readonly nodes = new Map<string, Node>();
  readonly records = new Map<string, MemoryNodeRecords>();
  readonly logger = new ListLogger();
  /** The addresses that the seed name resolves to on each host. */
  answer: (host: string) => readonly string[] = () => [];
  #starts = 0;

  readonly #dialer: Dialer = {
    dial: ({ host }, handlers) => {
      const node = this.nodes.get(host);
      const later = (step: () => void): void => {
        this.clock.setTimer(5, step);
      };
      const inbound = Object.assign(new FakeConnection(), {
        send: (frame: Uint8Array) => later(() => handlers.onFrame(frame)),
      });
      const link = node?.openClient(inbound);
      later(() => {
        if (link === undefined) handlers.onClose('connection refused');
        else handlers.onOpen();
      });
      return Object.assign(new FakeConnection(), {
        send: (frame: Uint8Array) =>
          later(() => {
            if (link !== undefined && node?.state !== 'stopping') node?.onClientFrame(link, frame);
          }),
        close: () => {
          if (link !== undefined) node?.onClientClose(link);
        },
      });
    },
  };

  start(host: string, start: StartOptions = {}): Node {
    const { clusterSize = 3, advertisesName = false, records = new MemoryNodeRecords(), aliases = [] } = start;
    const { lacksClusterSize = false } = start;
    const address = { host: advertisesName ? NAME.host : host, port: NAME.port };
    const storages = {
      nodeRecords: records,
      logStorage: new MemoryLogStorage(),
      stateStorage: new MemoryStateStorage(),
    };
    for (const { commits } of Object.values(storages)) commits.immediate = true;
    this.#starts += 1;
    const node = new Node(
      {
        ...storages,
        clock: this.clock,
        random: countingRandom(1000 * this.#starts),
        digest: murmurDigest,
        logger: this.logger,
        transport: new FakeTransport(),
        dialer: this.#dialer,
        seedName: {
          dialer: this.#dialer,
          mayBeSole: advertisesName,
          lacksClusterSize,
          resolve: (done) => {
            this.clock.setTimer(1, () => done(this.answer(host)));
          },
          advertiseNear: () => {
            address.host = host;
          },
        },
      },
      {
        address,
        join: undefined,
        seeds: [NAME],
        clusterSize,
        partitions: 1,
        replication: Math.min(3, clusterSize),
        onRejected: (reason) => expect.unreachable(reason),
      },
    );
    this.nodes.get(host)?.stop();
    for (const each of [host, ...aliases]) this.nodes.set(each, node);
    this.records.set(host, records);
    node.start();
    return node;
  }

  /** Advances the clock by `ms`, and returns the IDs of the clusters that then have members. */
  clustersAfter(ms: number): string[] {
    for (let passed = 0; passed < ms; passed += 5) {
      this.clock.advance(5);
      this.clock.settle();
    }
    const clusterIds = [...this.nodes.values()].flatMap((node) => node.layout?.clusterId ?? []);
    return [...new Set(clusterIds)];
  }

  get states(): string[] {
    return [...new Set(this.nodes.values())].map(({ state }) => state);
  }

  problemAt(host: string): string | undefined {
    return this.nodes.get(host)?.report().joinProblem;
  }
}

function startPods(hosts: readonly string[], start?: StartOptions): Pods {
  const pods = new Pods();
  for (const host of hosts) pods.start(host, start);
  return pods;
}

it.each<[string, Pods['answer'], RegExp]>([
  ['only its own address', (host) => [host], /gives 1 address .* needs exactly 3/],
  ['an address too many', () => [A, B, C, D], /gives 4 addresses .* needs exactly 3/],
  ['a stale address', () => [A, B, D], /no server answers at 10.0.0.4:1 \(connection refused\)/],
  ['another set at one node', (host) => (host === C ? [A, C] : [A, B, C]), /here, but 2 addresses .* at 10.0.0.3:1/],
])('waits while the name gives %s, and then forms one cluster', (_, answer, problem) => {
  const pods = startPods([A, B, C]);
  pods.answer = answer;
  expect(pods.clustersAfter(15_000)).toEqual([]);
  expect(pods.problemAt(A)).toMatch(problem);
  pods.answer = (host) => (host === B ? [C, A, B, A] : [A, B, C]);
  expect(pods.clustersAfter(3000)).toHaveLength(1);
  expect(pods.states).toEqual(['member', 'member', 'member']);
});

it('waits while the nodes expect different sizes', () => {
  const pods = startPods([A, B]);
  pods.start(C, { clusterSize: 5 });
  pods.answer = () => [A, B, C];
  expect(pods.clustersAfter(3000)).toEqual([]);
  expect(pods.problemAt(A)).toMatch(/10.0.0.3:1 has --cluster-size 5, and this node 3/);
});

it('counts a server with an IPv4 and an IPv6 address once', () => {
  const pods = startPods([B]);
  pods.start(A, { aliases: ['fd00::1'] });
  pods.answer = () => [A, B, 'fd00::1'];
  expect(pods.clustersAfter(3000)).toEqual([]);
  expect(pods.problemAt(A)).toMatch(/have 2 data directories/);
  pods.start(C);
  pods.answer = () => ['fd00::3', 'fd00::2', 'fd00::1', A, B, C];
  expect(pods.clustersAfter(3000)).toHaveLength(1);
});

it('forms one cluster of nodes that advertise the name, which at first gives each its own address', () => {
  const pods = startPods([A, B, C], { advertisesName: true });
  pods.answer = (host) => [host];
  expect(pods.clustersAfter(9000)).toEqual([]);
  pods.answer = () => [A, B, C];
  expect(pods.clustersAfter(3000)).toHaveLength(1);
  expect(pods.nodes.get(B)?.layout?.nodes.map(({ address }) => address.host)).toEqual([A, B, C]);
});

it.each([[[A]], [[A, B, C]]])('forms no cluster of %j without a size', (hosts) => {
  const pods = startPods(hosts, { advertisesName: true, lacksClusterSize: true });
  pods.answer = () => hosts;
  expect(pods.clustersAfter(20_000)).toEqual([]);
  expect(pods.problemAt(A)).toMatch(/without --cluster-size/);
});

it('forms a cluster alone if it advertises a name of its own, with a size of 1', () => {
  const pods = startPods([A], { advertisesName: true, clusterSize: 1 });
  pods.answer = () => [A];
  expect(pods.clustersAfter(1000)).toHaveLength(1);
  expect(pods.nodes.get(A)?.layout?.nodes).toMatchObject([{ address: NAME }]);
});

it('forms no second cluster of wiped nodes and a new one', () => {
  const pods = startPods([A, B, C]);
  pods.answer = () => [A, B, C];
  const clusters = pods.clustersAfter(3000);
  for (const host of [A, B, D]) pods.start(host);
  pods.answer = () => [A, B, C, D];
  pods.clustersAfter(2000);
  pods.answer = () => [A, B, D];
  pods.start(A, { records: pods.records.get(A) });
  expect(pods.clustersAfter(10_000)).toEqual(clusters);
  expect(pods.states).toEqual(['spare', 'spare', 'member', 'spare']);
});

it('forms no cluster while a member that the name omits dials one of the nodes', () => {
  const pods = startPods([A, B, D]);
  pods.answer = () => [A, B, D];
  for (let second = 0; second < 8; second += 1) {
    pods.nodes.get(B)?.onStranger({ host: C, port: 1 }, 'existing');
    expect(pods.clustersAfter(1000)).toEqual([]);
  }
  expect(pods.problemAt(B)).toMatch(/no new cluster forms while 10.0.0.3:1/);
  expect(pods.clustersAfter(7000)).toHaveLength(1);
});

it('reports a problem if the name resolves to members of two separate clusters', () => {
  const pods = startPods([A, B], { clusterSize: 1 });
  pods.answer = (host) => [host];
  expect(pods.clustersAfter(2000)).toHaveLength(2);
  pods.answer = () => [A, B, C];
  pods.start(C);
  pods.clustersAfter(2000);
  expect(pods.problemAt(C)).toMatch(/members of 2 separate clusters/);
});

it('never forms two clusters of five servers, whatever the answers and restarts, and forms one in the end', () => {
  const hosts = [A, B, C, D, '10.0.0.5'];
  const three = fc.shuffledSubarray(hosts, { minLength: 3, maxLength: 3 });
  const step = fc.record({
    answer: fc.oneof({ arbitrary: three, weight: 4 }, { arbitrary: fc.subarray(hosts), weight: 1 }),
    lagging: fc.subarray(hosts, { maxLength: 2 }),
    restarted: fc.subarray(hosts, { maxLength: 1 }),
    ms: fc.integer({ min: 5, max: 1300 }),
  });
  const property = fc.property(fc.array(step, { minLength: 3, maxLength: 10 }), (steps) => {
    const pods = startPods(hosts);
    for (const { answer, lagging, restarted, ms } of steps) {
      const former = pods.answer;
      pods.answer = (host) => (lagging.includes(host) ? former(host) : answer);
      for (const host of restarted) pods.start(host, { records: pods.records.get(host) });
      expect(pods.clustersAfter(ms).length).toBeLessThan(2);
    }
    pods.answer = () => [A, B, C];
    expect(pods.clustersAfter(4000)).toHaveLength(1);
  });
  fc.assert(property, { numRuns: runsOf(25), seed: 1 });
});

it.each([
  [['10.1.2.3', '10.1.9.9'], ['172.17.0.2', '10.1.9.8', '10.1.9.9'], '10.1.9.9'],
  [['10.1.2.3'], ['172.17.0.2', '10.1.7.7', 'fd00::1'], '10.1.7.7'],
  [['fd00:1::5'], ['10.1.7.7', '2001:db8::1', 'fd00:1::9'], 'fd00:1::9'],
  [['fd00:1::5'], ['10.1.7.7'], undefined],
])('if the name resolves to %j, a node with the addresses %j advertises %s', (hosts, candidates, nearest) => {
  expect(nearestHost(hosts, candidates)).toBe(nearest);
});
