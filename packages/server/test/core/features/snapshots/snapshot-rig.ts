/** A cluster in memory with real client cores, and control over the messages between its nodes. */
import type { Operation } from '@kvorum/client/core';
import { ClientCore, defaultClientTimings } from '@kvorum/client/core';
import type { Action, ClusterSnapshot } from '@kvorum/client/core/internal';
import { openSnapshot, Requests } from '@kvorum/client/core/internal';
import type { Connection, Dialer, GroupId, NodeId, TransactionOperation } from '@kvorum/common';
import { ANY_PAGE, groupOfKey, KvorumError, Writer } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { countingRandom } from '@kvorum/testing';
import { at, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { b, keyIn, text } from '@kvorum/test-support/core/values';
import type { NodeOptions, PeerMessage } from '../../../../src/core/index.ts';
import { decodePeerFrame, writePeerMessage } from '../../../../src/core/index.ts';

const TIMEOUT_MS = 5000;

export interface Pending<Result> {
  readonly isDone: boolean;
  /** Runs the cluster until there is an outcome. Throws an error. */
  wait(): Result;
}

export class SnapshotRig {
  readonly cluster: MemoryCluster;
  readonly core: ClientCore;
  /** The messages for which this is true are kept back until `deliverHeld`. */
  hold: ((message: PeerMessage, from: NodeId, to: NodeId) => boolean) | undefined;
  readonly held: { readonly from: NodeId; readonly to: NodeId; readonly message: PeerMessage }[] = [];
  readonly #unplugged = new Set<NodeId>();
  /** What clients have sent to unplugged nodes. */
  readonly #delayed: (() => void)[] = [];
  #clients = 0;

  /** The two partitions have different leaders. That of group 1 coordinates the snapshots of clients. */
  constructor(size = 3, options: Partial<NodeOptions> = {}) {
    this.cluster = MemoryCluster.form(size, { partitions: 2, ...options });
    this.cluster.run(3000);
    this.cluster.tamper = (from, to, frame) => this.#filter(from, to, frame);
    this.core = this.connect();
  }

  connect(token = ''): ClientCore {
    const { cluster } = this;
    const { clock } = cluster;
    const dialer: Dialer = {
      dial: ({ port }, handlers) => {
        const node = cluster.server(port).running;
        const end = (send: Connection['send'], close: Connection['close']): Connection => ({
          remote: 'h',
          account: unlistedAccount([token]),
          send,
          close,
          backlogBytes: () => 0,
        });
        const link = node?.openClient(
          end(
            (frame) => clock.defer(() => handlers.onFrame(frame)),
            () => undefined,
          ),
        );
        clock.defer(() => (link === undefined ? handlers.onClose('connection refused') : handlers.onOpen()));
        const send = (frame: Uint8Array): void => {
          if (this.#unplugged.has(port)) this.#delayed.push(() => send(frame));
          else if (link !== undefined && cluster.server(port).running === node) node?.onClientFrame(link, frame);
          else clock.defer(() => handlers.onClose('connection reset'));
        };
        return end(send, () => link && cluster.server(port).running === node && node?.onClientClose(link));
      },
    };
    this.#clients += 1;
    const ports = { clock, random: countingRandom(77 * this.#clients), dialer, timings: defaultClientTimings };
    return new ClientCore(ports, [at(1), at(2), at(3)]);
  }

  /** Cuts the node off from its peers and clients, and closes no connection. */
  unplug(node: NodeId): void {
    this.#unplugged.add(node);
    this.cluster.isolate(node);
  }

  plugIn(node: NodeId): void {
    this.#unplugged.delete(node);
    this.cluster.isolate(node, false);
    for (const send of this.#delayed.splice(0)) send();
  }

  key(group: GroupId): Uint8Array {
    return keyIn(this.cluster.layout, group);
  }

  groupOf(key: Uint8Array): GroupId {
    return groupOfKey(this.cluster.layout, key);
  }

  leaderOf(group: GroupId): NodeId {
    return this.cluster.ids.find((id) => this.cluster.server(id).running?.group(group)?.serves) ?? 0;
  }

  /** A node that leads no partition, so that all messages of its barriers cross the network. */
  get bystander(): NodeId {
    return this.cluster.ids.find((id) => id !== this.leaderOf(1) && id !== this.leaderOf(2)) ?? 0;
  }

  /** The views of the storage that are open on the running nodes. */
  get openViews(): number {
    const servers = this.cluster.ids.map((id) => this.cluster.server(id)).filter(({ running }) => running);
    return servers.reduce((sum, { stateStorage }) => sum + stateStorage.openViews, 0);
  }

  start<Result>(action: Action<Result>, timeoutMs = TIMEOUT_MS): Pending<Result> {
    let outcome: { value: Result | KvorumError } | undefined;
    action(timeoutMs, (value) => (outcome = { value }));
    this.cluster.run(0);
    return {
      get isDone() {
        return outcome !== undefined;
      },
      wait: () => {
        this.cluster.until(() => outcome !== undefined);
        if (outcome?.value instanceof KvorumError) throw outcome.value;
        return outcome?.value as Result;
      },
    };
  }

  submit(operation: Operation): Pending<unknown> {
    return this.start((timeoutMs, done) => {
      this.core.submit(operation, timeoutMs, done);
      return () => undefined;
    });
  }

  put(group: GroupId, value: string): Pending<unknown> {
    return this.submit({ type: 'put', key: this.key(group), value: b(value) });
  }

  transact(...operations: readonly TransactionOperation[]): Pending<unknown> {
    return this.submit({ type: 'atomic', key: operations[0]?.key ?? b(''), checks: [], operations });
  }

  open(core = this.core, timeoutMs = TIMEOUT_MS): Pending<ClusterSnapshot> {
    const requests = new Requests({ clock: this.cluster.clock, random: countingRandom() }, core);
    return this.start((leftMs, done) => requests.run(openSnapshot(core), leftMs, done), timeoutMs);
  }

  entries(snapshot: ClusterSnapshot, group: GroupId) {
    return this.start(snapshot.page(group, { ...ANY_PAGE, detail: 'values', keysMax: 1000 })).wait().entries;
  }

  /** The values of each group in turn, with a dash for an empty group. */
  values(snapshot: ClusterSnapshot): string {
    const ofGroup = (group: GroupId): string[] => this.entries(snapshot, group).map(({ value = b('') }) => text(value));
    return snapshot.groups.map((group) => ofGroup(group).join() || '-').join(' ');
  }

  deliverHeld(): void {
    this.hold = undefined;
    this.deliver(this.held.splice(0));
  }

  /** Each message arrives in the next step. */
  deliver(messages: SnapshotRig['held']): void {
    for (const { from, to, message } of messages) {
      const writer = new Writer();
      writePeerMessage(writer, message);
      this.cluster.inject(from, to, writer.finish());
    }
  }

  #filter(from: NodeId, to: NodeId, frame: Uint8Array): Uint8Array {
    if (this.hold === undefined) return frame;
    const writer = new Writer();
    for (const message of decodePeerFrame(frame.slice())) {
      if (this.hold?.(message, from, to) === true) this.held.push({ from, to, message });
      else writePeerMessage(writer, message);
    }
    return writer.finish();
  }
}

export const isStep = (message: PeerMessage, step: string): boolean =>
  message.type === 'pin' && message.body.step === step;

export function errorOf(pending: Pending<unknown>): KvorumError | undefined {
  try {
    pending.wait();
    return undefined;
  } catch (error) {
    if (error instanceof KvorumError) return error;
    throw error;
  }
}
