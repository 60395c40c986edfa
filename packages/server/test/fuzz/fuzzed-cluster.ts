/**
 * One seeded run: three members and a spare on in-memory ports, under writes, restarts and a change of members, while
 * hostile clients or peers talk to them. An exception that escapes a node ends the run.
 *
 * State: an open session and the restore marker's version for each group, so that requests reach the state machine; the
 * nodes that have stopped themselves.
 */
import type { Credential, GroupId, Layout, NodeId, ReplyBody, RequestBody } from '@kvorum/common';
import {
  ANY_PAGE,
  decodeReplies,
  encodeCommands,
  encodeRequests,
  RESTORE_MARKER_KEY,
  settingsWith,
} from '@kvorum/common';
import { FakeConnection, Noise } from '@kvorum/testing';
import { at, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import type { Node } from '../../src/core/index.ts';
import { decodeBatch, examineState, isTombstone } from '../../src/core/index.ts';
import { attempt, Mutator } from './mutator.ts';
import { PeerTamperer } from './peer-tamperer.ts';
import type { Target } from './samples.ts';
import { accessRequest, clientRequest, hashOf, peerMessage, write } from './samples.ts';

const PORTS = [1, 2, 3, 4];
const GROUPS = [0, 1, 2];
const STEPS = 100;
const STEP_MS = 40;
/** Small, so that a node that was down for a few steps needs a snapshot of several parts. */
const settings = settingsWith({
  limits: { sharesPerGroupMax: 1, retainedEntriesMax: 2, flushBytes: 1, snapshotChunkBytes: 64 },
});

export type Attacker = 'clients' | 'peers';

export class FuzzedCluster {
  /** The reasons for which nodes have stopped themselves. */
  readonly failStops: string[] = [];
  readonly cluster: MemoryCluster;
  /** Of every client. */
  readonly #credential: Credential;
  readonly #mutator: Mutator;
  readonly #layout: Layout;
  readonly #sessions = new Map<GroupId, number>();
  readonly #markerVersions = new Map<GroupId, number>();
  readonly #incarnations = new Map<number, number>();
  #sequence = 0;

  /** An even seed runs a secured cluster. */
  constructor(seed: number) {
    const isSecured = seed % 2 === 0;
    const security = { mode: 'secured', initialAdminHash: hashOf(0), onEnforced: () => undefined } as const;
    this.cluster = new MemoryCluster({ partitions: GROUPS.length - 1, settings, ...(isSecured && { security }) });
    this.#credential = isSecured ? { type: 'token', hash: hashOf(0) } : { type: 'anonymous' };
    this.#mutator = new Mutator(new Noise(seed));
    for (const port of PORTS) this.#start(port);
    this.cluster.until(() => PORTS.slice(0, 3).every((port) => this.cluster.server(port).node.healthy));
    this.#layout = this.cluster.layout;
    for (const group of GROUPS.slice(1)) {
      const request = { type: 'open-session', group } as const;
      this.cluster.until(() => {
        this.#send(this.cluster.server(1).node, { type: 'group', forward: true, request }, (reply) => {
          if (reply.type === 'session') this.#sessions.set(group, reply.session);
        });
        return this.#sessions.has(group);
      });
    }
  }

  run(attacker: Attacker): void {
    const mutator = this.#mutator;
    const tamperer = new PeerTamperer(mutator);
    if (attacker === 'peers') this.cluster.tamper = (from, to, frame) => tamperer.tamper(frame, this.#forge(from, to));
    const addAt = mutator.noise.below(STEPS);
    for (let step = 0; step < STEPS; step += 1) {
      const port = mutator.pick(PORTS);
      const { running } = this.cluster.server(port);
      if (running === undefined && mutator.oneIn(5)) this.#start(port);
      else if (running !== undefined && mutator.oneIn(30)) this.cluster.kill(port);
      for (const node of this.#running) {
        this.#write(node);
        if (step === addAt)
          this.#send(node, { type: 'change', change: { type: 'add', addresses: [at(4)] }, dryRun: false });
        if (attacker === 'clients') this.#attack(node);
      }
      this.cluster.run(STEP_MS);
    }
    this.cluster.tamper = undefined;
  }

  /** Restarts every node from its disk, and reads all that it has stored. Throws if anything is unreadable. */
  readBack(): void {
    this.cluster.kill(...PORTS.filter((port) => this.cluster.server(port).running !== undefined));
    for (const port of PORTS) this.#start(port);
    this.cluster.run(2000);
    for (const port of PORTS) {
      const { logStorage, stateStorage, running } = this.cluster.server(port);
      for (const group of GROUPS) {
        examineState(group, stateStorage);
        const log = logStorage.readLog(group);
        if (log === undefined || isTombstone(log)) continue;
        for (const { kind, payload } of log.entries) if (kind === 'command') decodeBatch(payload);
        const query = { ...ANY_PAGE, detail: 'values', keysMax: 1000 } as const;
        const request = {
          type: 'local-read',
          group,
          query,
          floor: undefined,
          ageMsMax: undefined,
          after: undefined,
        } as const;
        if (running !== undefined) this.#send(running, { type: 'group', forward: false, request });
      }
      if (running !== undefined) this.#send(running, { type: 'status' });
    }
    this.cluster.run(STEP_MS);
  }

  get #running(): Node[] {
    return PORTS.flatMap((port) => this.cluster.server(port).running ?? []);
  }

  #start(port: number): void {
    this.#incarnations.set(port, (this.#incarnations.get(port) ?? 0) + 1);
    this.cluster.start(port, {
      onRejected: (reason) => {
        this.failStops.push(reason);
        this.cluster.kill(port);
      },
    });
  }

  #target(node: Node, group = this.#mutator.pick(GROUPS)): Target {
    this.#sequence += 1;
    return {
      mutator: this.#mutator,
      node,
      layout: node.layout ?? this.#layout,
      group,
      session: this.#sessions.get(group) ?? 1,
      sequence: this.#sequence,
      markerVersion: this.#markerVersions.get(group) ?? 0,
    };
  }

  #forge(from: NodeId, to: NodeId) {
    const node = this.#running.find(({ id }) => id === to);
    if (node === undefined || !this.#mutator.oneIn(12)) return [];
    const message = attempt(() => peerMessage(this.#target(node), from, this.#incarnations.get(to) ?? 1));
    return message === undefined ? [] : [message];
  }

  #attack(node: Node): void {
    const mutator = this.#mutator;
    const target = this.#target(node);
    const requests = [1, 2, 3].map((id) => ({ id, body: clientRequest(target), credit: mutator.pick([0, 0, 100]) }));
    const frame = attempt(() =>
      encodeRequests(requests.map((each) => (mutator.oneIn(4) ? each : mutator.mutate(each)))),
    );
    if (frame !== undefined) this.#sendFrame(node, mutator.oneIn(8) ? mutator.noise.mutate(frame) : frame);
  }

  /**
   * Sends a valid write. Now and then it also manages tokens, and learns the restore marker's version from a mismatch.
   */
  #write(node: Node): void {
    const target = this.#target(node);
    const { group } = target;
    this.#send(node, { type: 'group', forward: true, request: write(target) });
    if (this.#mutator.oneIn(20)) this.#send(node, { type: 'access', request: accessRequest(target) });
    if (!this.#mutator.oneIn(4)) return;
    const { session, sequence } = this.#target(node, group);
    const command = {
      type: 'cas-version',
      key: RESTORE_MARKER_KEY,
      expectedVersion: 1,
      next: RESTORE_MARKER_KEY,
    } as const;
    const commands = encodeCommands([{ sequence, command }]);
    const request = { type: 'execute', group, session, floor: 0, after: 0, commands } as const;
    this.#send(node, { type: 'group', forward: true, request }, (reply) => {
      const result = reply.type === 'results' ? reply.results[0] : undefined;
      if (result?.type === 'mismatch') this.#markerVersions.set(group, result.version);
    });
  }

  #send(node: Node, body: RequestBody, onReply?: (reply: ReplyBody) => void): void {
    this.#sendFrame(node, encodeRequests([{ id: 1, body }]), onReply);
  }

  /** Every reply must decode. */
  #sendFrame(node: Node, frame: Uint8Array, onReply?: (reply: ReplyBody) => void): void {
    const connection = Object.assign(new FakeConnection(), { isEncrypted: true, credential: this.#credential });
    connection.send = (replies) => decodeReplies(replies).forEach(({ body }) => onReply?.(body));
    const link = node.openClient(connection);
    node.onClientFrame(link, frame);
    this.cluster.clock.setTimer(10 * STEP_MS, () => {
      if (this.#running.includes(node)) node.onClientClose(link);
    });
  }
}
