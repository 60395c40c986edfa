/** A node between its ports: formation as one node sees it. The other ends are played by the test. */
import type { Address, CheckInState, Layout, ReplyBody, RequestBody } from '@kvorum/common';
import {
  defaultTimings,
  decodeReplies,
  decodeRequests,
  defaultSettings,
  encodeReplies,
  encodeRequests,
  InvalidSettings,
  METADATA_PROTOCOL,
} from '@kvorum/common';
import {
  asNewerFormat,
  countingRandom,
  FakeConnection,
  FakeDialer,
  FakeTransport,
  ListLogger,
  ManualClock,
  MemoryLogStorage,
  MemoryNodeRecords,
  MemoryStateStorage,
  murmurDigest,
} from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import { CorruptRecord, Node, UnknownFormat, UnknownProtocol } from '../../../src/core/index.ts';
import {
  encodeLayoutRecord,
  IDENTITY_RECORD,
  LAYOUT_RECORD,
  readIdentity,
  readRoster,
  readStoredLayout,
} from '../../../src/core/cluster/membership/identity.ts';
import { replaceNode } from '../../../src/core/cluster/membership/formation.ts';

const at = (port: number): Address => ({ host: 'h', port });

/** A node and its disk; `restart` keeps the disk only. */
interface RigOptions {
  readonly join?: Address;
  readonly seeds?: readonly Address[];
  readonly address?: Address;
  readonly protocol?: string;
  readonly size?: number;
}

class Rig {
  readonly logStorage = new MemoryLogStorage();
  readonly nodeRecords = new MemoryNodeRecords();
  readonly stateStorage = new MemoryStateStorage();
  readonly rejections: string[] = [];
  random = countingRandom(1);
  readonly digest = murmurDigest;
  clock = new ManualClock();
  dialer = new FakeDialer();
  logger = new ListLogger();
  transport = new FakeTransport();
  node: Node;
  #requestId = 0;

  constructor(options: RigOptions = {}) {
    this.stateStorage.commits.immediate = true;
    this.node = this.#create(options);
  }

  #create({ join, seeds, address = at(1), protocol = METADATA_PROTOCOL, size = 3 }: RigOptions): Node {
    const node = new Node(this, {
      address,
      join,
      ...(seeds === undefined ? {} : { seeds }),
      clusterSize: size,
      partitions: 2,
      replication: size,
      mayHaveMembers: true,
      protocol,
      onRejected: (reason) => this.rejections.push(reason),
    });
    node.start();
    this.clock.settle();
    return node;
  }

  /** Power off: commits under way are lost. */
  restart(options: RigOptions = {}): void {
    this.logStorage.commits.lose();
    this.nodeRecords.commits.lose();
    this.clock = new ManualClock();
    this.dialer = new FakeDialer();
    this.transport = new FakeTransport();
    this.logger = new ListLogger();
    this.node = this.#create(options);
  }

  /** Finishes commits until none is under way. */
  commitAll(): void {
    while (this.logStorage.commits.waiting.length + this.nodeRecords.commits.waiting.length > 0) {
      this.nodeRecords.commits.finishAll();
      this.logStorage.commits.finishAll();
      this.clock.settle();
    }
  }

  ask(body: RequestBody): () => ReplyBody | undefined {
    const connection = new FakeConnection();
    const link = this.node.openClient(connection);
    this.node.onClientFrame(link, encodeRequests([{ id: (this.#requestId += 1), body }]));
    this.clock.settle();
    return () => connection.sent.flatMap(decodeReplies)[0]?.body;
  }

  checkIn(instance: string, port: number, clusterId?: string): () => ReplyBody | undefined {
    return this.ask({
      type: 'check-in',
      instance,
      clusterId,
      address: at(port),
      protocol: undefined,
      replaces: undefined,
    });
  }

  /** A layout of three nodes that this one is the second of. */
  layout(): Layout {
    const layout = layoutOf(2);
    const { instance = '' } = readIdentity(this.nodeRecords) ?? {};
    return { ...layout, nodes: layout.nodes.map((node) => (node.id === 2 ? { ...node, instance } : node)) };
  }

  /** The other end answers this node's check-in. */
  answerCheckIn(state: CheckInState, node = 2, clusterId = 'cluster-a'): void {
    const { handlers } = this.dialer.last;
    handlers.onOpen();
    handlers.onFrame(encodeReplies([{ id: 1, body: { type: 'checked-in', clusterId, node, state } }]));
    this.clock.settle();
  }
}

/** Group 2 runs what nobody knows. */
function withLaterProtocol(layout: Layout): Layout {
  return {
    ...layout,
    groups: layout.groups.map((group) => (group.id === 2 ? { ...group, protocol: 'later' } : group)),
  };
}

describe('the bootstrap node', () => {
  it('answers a check-in only when the roster is on disk', () => {
    const rig = new Rig();
    rig.commitAll();
    const answer = rig.checkIn('b', 2);
    expect(answer()).toBeUndefined();
    expect(readRoster(rig.nodeRecords)).toHaveLength(1);
    rig.commitAll();
    expect(answer()).toMatchObject({ node: 2, state: { type: 'forming', present: 2, wanted: 3 } });
    expect(readRoster(rig.nodeRecords)?.map(({ instance }) => instance)[1]).toBe('b');
    const again = rig.checkIn('b', 2);
    expect(again()).toMatchObject({ node: 2, state: { type: 'forming', present: 2 } });
  });

  it('reveals the layout only once it is on disk, and gives every node the same one', () => {
    const rig = new Rig();
    rig.commitAll();
    rig.checkIn('b', 2);
    rig.commitAll();
    const third = rig.checkIn('c', 3);
    rig.nodeRecords.commits.finish();
    rig.clock.settle();
    const early = rig.checkIn('b', 2);
    expect(early()).not.toMatchObject({ state: { type: 'member' } });
    expect(readStoredLayout(rig.nodeRecords)).toBeUndefined();
    rig.commitAll();
    const layout = readStoredLayout(rig.nodeRecords);
    expect(layout?.nodes.map(({ id }) => id)).toEqual([1, 2, 3]);
    expect(third()).toMatchObject({ node: 3, state: { type: 'member', layout } });
    expect(rig.checkIn('b', 2)()).toMatchObject({ node: 2, state: { type: 'member', layout } });
    expect(rig.checkIn('d', 4)()).toMatchObject({ node: 0, state: { type: 'spare', layout } });
    expect(rig.checkIn('d', 4, 'theirs')()).toMatchObject({ node: 0, state: { type: 'rejected' } });
  });

  it('reports a spare of its cluster that it rejects as too old', () => {
    const rig = new Rig();
    for (const [place, instance] of ['b', 'c'].entries()) {
      rig.commitAll();
      rig.checkIn(instance, 2 + place);
    }
    rig.commitAll();
    const spare = { type: 'check-in', clusterId: rig.node.status().clusterId, volunteers: true } as const;
    const askAsOld = (body) => {
      const link = rig.node.openClient(Object.assign(new FakeConnection(), { protocolVersion: 17 }));
      rig.node.onClientFrame(link, encodeRequests([{ id: 1, body }]));
    };
    rig.ask({ ...spare, instance: 'd', address: at(4) });
    askAsOld({ ...spare, instance: 'e', address: at(5) });
    askAsOld({ ...spare, instance: 'f', address: at(6), clusterId: 'theirs' });
    expect(rig.node.status()).toMatchObject({ spares: [{ address: 'h:4' }], outdatedSpares: [{ address: 'h:5' }] });
  });

  it('forms the same cluster after a crash at any commit of the formation', () => {
    for (let commits = 0; commits < 8; commits += 1) {
      const rig = new Rig();
      let left = commits;
      const step = (): void => {
        for (; left > 0 && rig.nodeRecords.commits.waiting.length > 0; left -= 1) {
          rig.nodeRecords.commits.finish();
          rig.clock.settle();
        }
      };
      step();
      const told = [rig.checkIn('b', 2), rig.checkIn('c', 3)];
      step();
      const before = readIdentity(rig.nodeRecords);
      const answered = told.map((answer) => answer());
      rig.restart();
      rig.commitAll();
      const answers = [rig.checkIn('b', 2), rig.checkIn('c', 3)];
      rig.commitAll();
      const layout = readStoredLayout(rig.nodeRecords) as Layout;
      expect(layout.nodes.map(({ id }) => id)).toEqual([1, 2, 3]);
      if (before !== undefined) {
        expect(layout.clusterId).toBe(before.clusterId);
        expect(layout.nodes[0]?.instance).toBe(before.instance);
      }
      for (const reply of answered) if (reply?.type === 'checked-in') expect(reply.clusterId).toBe(layout.clusterId);
      for (const instance of ['b', 'c']) {
        const replies = [rig.checkIn(instance, instance === 'b' ? 2 : 3)()];
        expect(replies).toMatchObject([{ state: { type: 'member', layout } }]);
      }
      for (const answer of answers) expect(answer()).toMatchObject({ type: 'checked-in', clusterId: layout.clusterId });
    }
  });

  it('increments its incarnation at each start', () => {
    const rig = new Rig();
    rig.commitAll();
    for (const incarnation of [2, 3, 4]) {
      rig.restart();
      rig.commitAll();
      expect(readIdentity(rig.nodeRecords)?.incarnation).toBe(incarnation);
    }
  });
});

describe.each([{ size: 1 }, { size: 1, seeds: [at(1)] }])('an empty lone node with %j', (options) => {
  const LISTENING_MS = 2 * defaultTimings.redialMsMax;
  const pass = (rig: Rig, ms: number): string => {
    rig.commitAll();
    rig.clock.advance(ms);
    rig.commitAll();
    return rig.node.state;
  };

  it('listens before it forms, whatever check-ins arrive, and not again after a restart', () => {
    const rig = new Rig(options);
    expect(pass(rig, LISTENING_MS - 1)).toBe('new');
    rig.checkIn('fresh', 2);
    rig.checkIn('spare of a lost cluster', 3, 'cluster-a');
    expect(pass(rig, 0)).toBe('new');
    expect(pass(rig, 1)).toBe('member');
    rig.restart(options);
    expect(pass(rig, 0)).toBe('member');
  });

  it('becomes a spare if a member dials it, and stays one after a restart', () => {
    const rig = new Rig(options);
    pass(rig, LISTENING_MS - 1);
    rig.node.onStranger(at(2), 'cluster-a');
    // The first join request gets no answer.
    expect(pass(rig, 10 * LISTENING_MS)).toBe('joining');
    rig.node.onStranger(at(2), 'cluster-a');
    rig.answerCheckIn({ type: 'spare', layout: layoutOf(2) }, 0);
    expect(pass(rig, LISTENING_MS)).toBe('spare');

    rig.restart(options);
    expect(pass(rig, 0)).toBe('joining');
    rig.answerCheckIn({ type: 'spare', layout: layoutOf(2) }, 0);
    expect(pass(rig, LISTENING_MS)).toBe('spare');
  });
});

describe('a node that joins', () => {
  it('repeats its check-in until it is admitted, and becomes a member once the layout is on disk', () => {
    const rig = new Rig({ join: at(7), address: at(1002) });
    rig.commitAll();
    rig.answerCheckIn({ type: 'forming', present: 2, wanted: 3, protocol: 'sequence-paxos' });
    rig.clock.advance(50);
    expect(rig.dialer.calls).toHaveLength(2);
    const layout = rig.layout();
    rig.answerCheckIn({ type: 'member', layout });
    expect(rig.transport.handlers).toBeUndefined();
    expect(rig.node.status()).toMatchObject({ state: 'forming' });
    rig.commitAll();
    expect(rig.transport.handlers).toBeDefined();
    expect(rig.node.status()).toMatchObject({ state: 'member', node: 2, clusterId: 'cluster-a' });
    expect(readStoredLayout(rig.nodeRecords)).toEqual(layout);
    expect(readIdentity(rig.nodeRecords)).toMatchObject({ clusterId: 'cluster-a', node: 2 });
  });

  it('checks in with the same instance id after a restart', () => {
    const rig = new Rig({ join: at(7) });
    rig.commitAll();
    rig.dialer.last.handlers.onOpen();
    const [first] = rig.dialer.last.connection.sent.flatMap(decodeRequests);
    rig.restart({ join: at(7) });
    rig.commitAll();
    rig.dialer.last.handlers.onOpen();
    const [second] = rig.dialer.last.connection.sent.flatMap(decodeRequests);
    expect(second?.body).toEqual(first?.body);
  });

  // A crash in between would leave a ghost in the roster.
  it('does not check in before its identity is on disk', () => {
    const rig = new Rig({ join: at(7) });
    if (rig.dialer.calls.length > 0) rig.dialer.last.handlers.onOpen();
    const told = rig.dialer.calls.flatMap(({ connection }) => connection.sent);
    expect(readIdentity(rig.nodeRecords)).toBeUndefined();
    expect(told).toEqual([]);
  });

  it('redirects the check-ins of others to its join address, and follows a redirect itself', () => {
    const rig = new Rig({ join: at(7) });
    rig.commitAll();
    expect(rig.checkIn('x', 5)()).toMatchObject({ state: { type: 'elsewhere', address: at(7) } });
    rig.answerCheckIn({ type: 'elsewhere', address: at(8) }, 0, '');
    rig.clock.advance(200);
    expect(rig.dialer.last.address).toEqual(at(8));
  });

  it('a complete cluster waits as a spare, and serves the layout to clients', () => {
    const rig = new Rig({ join: at(7) });
    rig.commitAll();
    const layout = layoutOf(2);
    rig.answerCheckIn({ type: 'spare', layout }, 0);
    rig.commitAll();
    expect(rig.node.status()).toMatchObject({ state: 'spare' });
    expect(rig.ask({ type: 'layout' })()).toEqual({ type: 'layout', layout });
    expect(readIdentity(rig.nodeRecords)).toMatchObject({ clusterId: layout.clusterId, node: 0 });
    rig.clock.advance(2000);
    expect(rig.dialer.calls).toHaveLength(2);
  });

  it('stops with the reason if it is rejected', () => {
    const rig = new Rig({ join: at(7) });
    rig.commitAll();
    rig.answerCheckIn({ type: 'rejected', reason: 'because' }, 0);
    expect(rig.rejections).toEqual(['h:7 refused this node: because']);
    rig.clock.advance(10_000);
    expect(rig.dialer.calls).toHaveLength(1);
  });

  it('again from a new address checks in until the layout has that address', () => {
    const rig = new Rig({ join: at(7), address: at(1002) });
    rig.commitAll();
    const layout = rig.layout();
    rig.answerCheckIn({ type: 'member', layout });
    rig.commitAll();
    rig.restart({ address: at(5555) });
    rig.clock.advance(defaultTimings.claimAnswerMsMax);
    rig.commitAll();
    expect(rig.node.status()).toMatchObject({ state: 'member', node: 2, incarnation: 2 });
    expect(rig.dialer.last.address).toEqual(layout.nodes[0]?.address);
    rig.answerCheckIn({ type: 'member', layout });
    rig.clock.advance(200);
    expect(rig.dialer.last.address).toEqual(layout.nodes[2]?.address);
    const nodes = layout.nodes.map((node) => (node.id === 2 ? { ...node, address: at(5555) } : node));
    rig.answerCheckIn({ type: 'member', layout: { ...layout, epoch: 2, nodes } });
    rig.commitAll();
    const calls = rig.dialer.calls.length;
    rig.clock.advance(1000);
    const later = rig.dialer.calls.slice(calls);
    for (const { handlers } of later) handlers.onOpen();
    const requests = later.flatMap(({ connection }) => connection.sent.flatMap(decodeRequests));
    expect(requests.filter(({ body }) => body.type === 'check-in')).toEqual([]);
    expect(readStoredLayout(rig.nodeRecords)?.epoch).toBe(2);
  });

  it("again tries the other members if another cluster answers at a member's address", () => {
    const rig = new Rig({ join: at(7), address: at(1002) });
    rig.commitAll();
    const layout = rig.layout();
    rig.answerCheckIn({ type: 'member', layout });
    rig.commitAll();
    rig.restart({ join: at(8), address: at(5555) });
    rig.clock.advance(defaultTimings.claimAnswerMsMax);
    rig.commitAll();
    rig.clock.advance(2000 + 200);
    expect(rig.dialer.last.address).toEqual(layout.nodes[0]?.address);
    rig.answerCheckIn({ type: 'rejected', reason: 'this is another cluster' }, 0, 'other');
    rig.clock.advance(200);
    expect(rig.dialer.last.address).toEqual(layout.nodes[2]?.address);
    expect(rig.rejections).toEqual([]);
    expect(rig.logger.lines.join()).toContain('this is another cluster; trying the other nodes');
  });

  it("again tries the members instead of following a non-member's redirect", () => {
    const rig = new Rig({ join: at(7), address: at(1002) });
    rig.commitAll();
    const layout = rig.layout();
    rig.answerCheckIn({ type: 'member', layout });
    rig.commitAll();
    rig.restart({ join: at(8), address: at(5555) });
    rig.clock.advance(defaultTimings.claimAnswerMsMax);
    rig.commitAll();
    expect(rig.dialer.last.address).toEqual(at(8));
    rig.answerCheckIn({ type: 'elsewhere', address: at(9) }, 0, '');
    rig.clock.advance(200);
    expect(rig.dialer.last.address).toEqual(layout.nodes[0]?.address);
  });
});

describe('a seed that is not the first', () => {
  const seeds = [at(1), at(2), at(3)];

  /** Whom it asks now, and which cluster it says that it waits for. */
  function asked(rig: Rig): [port: number, clusterId: string | undefined] {
    const { address, handlers, connection } = rig.dialer.last;
    handlers.onOpen();
    const [request] = connection.sent.flatMap(decodeRequests);
    return [address.port, request?.body.type === 'check-in' ? request.body.clusterId : 'no check-in'];
  }

  it('stores the cluster id from the first seed, and checks in with it until that seed names another', () => {
    const rig = new Rig({ seeds, address: at(2) });
    rig.commitAll();
    expect(asked(rig)).toEqual([1, undefined]);
    rig.answerCheckIn({ type: 'forming', present: 1, wanted: 3, protocol: 'sequence-paxos' }, 0, 'x');
    rig.clock.advance(1000);
    expect(rig.dialer.calls).toHaveLength(1);
    rig.commitAll();
    expect(asked(rig)).toEqual([1, 'x']);
    rig.dialer.last.handlers.onClose('connection refused');
    rig.clock.advance(200);
    expect(asked(rig)).toEqual([3, 'x']);
    // A member of another one.
    rig.answerCheckIn({ type: 'rejected', reason: 'this is cluster y' }, 0, 'y');
    rig.clock.advance(200);
    rig.restart({ seeds, address: at(2) });
    rig.commitAll();
    expect(asked(rig)).toEqual([1, 'x']);
    rig.answerCheckIn({ type: 'elsewhere', address: at(3) }, 0, 'y');
    rig.commitAll();
    expect(asked(rig)).toEqual([1, 'y']);
    expect(rig.rejections).toEqual([]);
  });

  it('stops and suggests --advertise if another seed address turns out to be its own', () => {
    const rig = new Rig({ seeds, address: at(2002) });
    rig.commitAll();
    const { instance = '' } = readIdentity(rig.nodeRecords) ?? {};
    rig.checkIn(instance, 2002);
    expect(rig.rejections.join()).toMatch(
      /^h:1 in --seeds is this node, .* h:2002: start it with --advertise h:1, or list it as/,
    );
  });
});

it('does not begin a cluster with a protocol that it does not know', () => {
  expect(() => new Rig({ protocol: 'later' })).toThrow(UnknownProtocol);
});

describe('a node that is told that it is a member', () => {
  it('retries and stores no layout if the layout gives its id to another node', () => {
    const rig = new Rig({ join: at(7), address: at(1002) });
    rig.commitAll();
    // Another directory has that number.
    rig.answerCheckIn({ type: 'member', layout: layoutOf(2) });
    rig.commitAll();
    expect([rig.node.state, readStoredLayout(rig.nodeRecords)]).toEqual(['joining', undefined]);
    expect(rig.logger.lines.join()).toContain('h:7 identifies this node as n2, but its layout disagrees; retrying');
    rig.clock.advance(200);
    rig.answerCheckIn({ type: 'member', layout: rig.layout() });
    rig.commitAll();
    expect(rig.node.state).toBe('member');
  });

  it('stops and names the protocol if one of its groups uses an unknown one', () => {
    const rig = new Rig({ join: at(7), address: at(1002) });
    rig.commitAll();
    rig.answerCheckIn({ type: 'member', layout: withLaterProtocol(rig.layout()) });
    rig.commitAll();
    expect(rig.rejections.join()).toMatch(
      /^this node cannot serve in cluster cluster-a: group 2 requires protocol later,/,
    );
    expect(readStoredLayout(rig.nodeRecords)).toBeUndefined();
  });
});

describe('a node that was a member', () => {
  /** A node of a cluster, switched off. */
  function member(): Rig {
    const rig = new Rig({ join: at(7), address: at(1002) });
    rig.commitAll();
    rig.answerCheckIn({ type: 'member', layout: rig.layout() });
    rig.commitAll();
    return rig;
  }

  it('does not start on a layout with a protocol that this version does not know', () => {
    const rig = member();
    rig.nodeRecords.records.set(LAYOUT_RECORD, encodeLayoutRecord(withLaterProtocol(rig.layout())));
    expect(() => {
      rig.restart();
      rig.commitAll();
    }).toThrow(UnknownProtocol);
    expect(rig.transport.handlers).toBeUndefined();
  });

  it.each([IDENTITY_RECORD, LAYOUT_RECORD])('does not start on a %s record of a newer version', (name) => {
    const rig = member();
    rig.nodeRecords.records.set(name, asNewerFormat(rig.nodeRecords.read(name) ?? new Uint8Array()));
    expect(() => rig.restart()).toThrow(UnknownFormat);
    expect(() => rig.restart()).toThrow(`the ${name} record has format 2; this version of Kvorum reads format 1`);
  });

  it('does not start if its identity and layout records belong to different nodes or clusters', () => {
    const rig = member();
    for (const layout of [layoutOf(2), { ...rig.layout(), clusterId: 'cluster-b' }]) {
      rig.nodeRecords.records.set(LAYOUT_RECORD, encodeLayoutRecord(layout));
      expect(() => rig.restart()).toThrow(CorruptRecord);
      expect(() => rig.restart()).toThrow('they do not belong together');
    }
  });

  it('starts as a removed, unhealthy spare if its stored layout no longer lists it', () => {
    const rig = member();
    const layout = rig.layout();
    const nodes = layout.nodes.filter(({ id }) => id !== 2);
    const groups = layout.groups.map((group) => ({ ...group, members: [1, 3] }));
    rig.nodeRecords.records.set(LAYOUT_RECORD, encodeLayoutRecord({ ...layout, nodes, groups }));
    rig.restart();
    rig.commitAll();
    expect(rig.node.healthy).toBe(false);
    expect([rig.node.state, rig.node.status()['state']]).toEqual(['spare', 'removed']);
  });

  it.each([
    ['the same node', {}, 'stopping'],
    ['this very process', { address: 'h:5555' }, 'member'],
    ['another node', { node: 3 }, 'member'],
    ['another cluster', { clusterId: 'other' }, 'member'],
  ])('writes nothing at a new address until it knows that %s answers at the old one', (_, other, state) => {
    const rig = member();
    const original = rig.node.status();
    rig.restart({ address: at(5555) });
    expect(rig.nodeRecords.commits.waiting).toEqual([]);
    const json = JSON.stringify({ ...original, ...other });
    rig.dialer.last.handlers.onFrame(encodeReplies([{ id: 1, body: { type: 'status', json } }]));
    rig.commitAll();
    expect(rig.node.state).toBe(state);
  });

  it('becomes a member again only once its new incarnation is on disk', () => {
    const rig = member();
    rig.restart({ address: rig.node.addressOf(rig.node.id)! });
    expect([rig.node.state, rig.transport.handlers]).toEqual(['joining', undefined]);
    rig.commitAll();
    expect([rig.node.state, readIdentity(rig.nodeRecords)?.incarnation]).toEqual(['member', 2]);
  });

  it('is unhealthy once stopped, sends no peer messages and writes no node records', () => {
    const rig = member();
    rig.node.stop();
    expect(rig.node.state).toBe('stopping');
    rig.transport.sent.length = 0;
    const records = rig.nodeRecords.commits.waiting.length;
    rig.clock.advance(10_000);
    expect(rig.transport.sent).toEqual([]);
    expect(rig.nodeRecords.commits.waiting).toHaveLength(records);
    expect(rig.node.healthy).toBe(false);
  });
});

describe('the state of a node', () => {
  it('goes from new to member, when the layout is on disk', () => {
    const rig = new Rig();
    rig.commitAll();
    expect(rig.node.state).toBe('new');
    rig.checkIn('b', 2);
    rig.commitAll();
    rig.checkIn('c', 3);
    expect(rig.node.state).toBe('new');
    rig.commitAll();
    expect(rig.node.state).toBe('member');
  });

  it('goes from joining to spare, and from there to member', () => {
    const rig = new Rig({ join: at(7) });
    rig.commitAll();
    expect(rig.node.state).toBe('joining');
    rig.answerCheckIn({ type: 'spare', layout: layoutOf(2) }, 0);
    expect(rig.node.state).toBe('joining');
    rig.commitAll();
    expect(rig.node.state).toBe('spare');
    rig.clock.advance(2000);
    rig.answerCheckIn({ type: 'member', layout: rig.layout() });
    expect(rig.node.state).toBe('spare');
    // An answer that comes while it writes that down is one too many.
    rig.checkIn('x', 9);
    rig.commitAll();
    expect(rig.node.state).toBe('member');
  });

  it('goes from member to spare when the node learns that it was replaced', () => {
    const rig = new Rig({ join: at(7) });
    rig.commitAll();
    const layout = rig.layout();
    rig.answerCheckIn({ type: 'member', layout });
    rig.commitAll();
    expect(rig.node.state).toBe('member');
    const asked = rig.dialer.calls.length;
    // Nobody answers it.
    rig.clock.advance(5000);
    expect(rig.dialer.calls.length).toBeGreaterThan(asked);
    const replaced = replaceNode(layout, 2, { instance: 'new', address: at(2) });
    rig.answerCheckIn({ type: 'spare', layout: replaced as Layout }, 0);
    rig.commitAll();
    expect(rig.node.state).toBe('spare');
    expect(rig.logger.lines.at(-1)).toMatch(/n2 has been replaced in cluster/);
  });

  it('prevents any check-in if the node stopped before its identity was on disk', () => {
    const rig = new Rig({ join: at(7) });
    rig.node.stop();
    rig.commitAll();
    expect(rig.dialer.calls).toEqual([]);
  });

  it('stays stopping when a pending write of its membership completes', () => {
    const rig = new Rig({ join: at(7) });
    rig.commitAll();
    rig.answerCheckIn({ type: 'member', layout: rig.layout() });
    rig.node.stop();
    rig.commitAll();
    expect(rig.node.state).toBe('stopping');
    expect(rig.transport.handlers).toBeUndefined();
  });
});

it('a node does not start with settings that contradict each other', () => {
  const rig = new Rig();
  const timings = { ...defaultSettings.timings, electionTimeoutMs: 1 };
  const options = { address: at(1), join: undefined, clusterSize: 1, partitions: 1, replication: 1 };
  const settings = { ...defaultSettings, timings };
  expect(() => new Node(rig, { ...options, settings, onRejected: () => undefined })).toThrow(InvalidSettings);
});
