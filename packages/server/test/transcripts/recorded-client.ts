/** The core of a real client, connected to whole nodes. It records the commands that it sends, and their outcomes. */
import { ClientCore, defaultClientTimings } from '@kvorum/client/core';
import type { Address, Clock, Connection, ConnectionHandlers, NodeId, Version } from '@kvorum/common';
import { decodeCommands, decodeRequests, encodeUtf8, KvorumError } from '@kvorum/common';
import type { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { at } from '@kvorum/test-support/core/memory-cluster';
import { step } from '@kvorum/test-support/core/rig';
import { commandText, valueText } from './step-text.ts';

const TIMEOUT_MS = 30_000;

export class RecordedClient {
  isWaiting = false;
  readonly #name: string;
  readonly #nodes: MemoryCluster;
  readonly #output: string[];
  readonly #core: ClientCore;
  /** The versions that the client has read since its last commit. */
  readonly #versions = new Map<string, Version>();
  readonly #connections = new Map<NodeId, () => void>();
  #isAlive = true;

  constructor(name: string, nodes: MemoryCluster, output: string[]) {
    this.#name = name;
    this.#nodes = nodes;
    this.#output = output;
    const clock: Clock = {
      monotonicMs: () => nodes.clock.monotonicMs(),
      wallMs: () => nodes.clock.wallMs(),
      setTimer: (delayMs, callback) => nodes.clock.setTimer(delayMs, () => this.#isAlive && callback()),
      defer: (callback) => nodes.clock.defer(() => this.#isAlive && callback()),
    };
    const dialer = { dial: (address, handlers) => this.#dial(clock, address, handlers) };
    const ports = { clock, dialer, random: { nextUint32: () => 2 ** 31 }, timings: defaultClientTimings };
    this.#core = new ClientCore(ports, nodes.ids.map(at));
  }

  read(key: string): void {
    this.#submit({ type: 'get', key: encodeUtf8(key) }, ({ found }) => {
      this.#versions.set(key, found?.version ?? 0);
      return `reads ${valueText(key, found)}`;
    });
    this.#nodes.until(() => !this.isWaiting);
  }

  commit(writes: readonly [string, string][]): void {
    const checks = [...this.#versions].map(([key, version]) => ({ type: 'version', key: encodeUtf8(key), version }));
    const operations = writes.map(([key, value]) => step.put(key, value));
    this.#versions.clear();
    const command = { type: 'atomic', key: operations[0].key, checks, operations };
    this.#submit(command, ({ result }) => `is told: ${result.type}`);
  }

  kill(): void {
    this.#isAlive = false;
    this.isWaiting = false;
    for (const node of [...this.#connections.keys()]) this.disconnect(node);
  }

  disconnect(node: NodeId): void {
    this.#connections.get(node)?.();
  }

  #submit(operation, describe: (reply) => string): void {
    this.isWaiting = true;
    this.#core.submit(operation, TIMEOUT_MS, (reply) => {
      this.isWaiting = false;
      const text = reply instanceof KvorumError ? `fails: ${reply.code}, outcome ${reply.outcome}` : describe(reply);
      this.#output.push(`${this.#name} ${text}`);
    });
  }

  #dial(clock: Clock, { port: id }: Address, handlers: ConnectionHandlers): Connection {
    const server = this.#nodes.server(id);
    const end = (send: Connection['send']): Connection => ({
      remote: 'h',
      send,
      backlogBytes: () => 0,
      close: () => this.disconnect(id),
    });
    if (server.running === undefined) {
      clock.defer(() => handlers.onClose('connection refused'));
      return end(() => undefined);
    }
    const link = server.node.openClient(end((frame) => clock.defer(() => handlers.onFrame(frame))));
    this.#connections.set(id, () => {
      this.#connections.delete(id);
      server.running?.onClientClose(link);
      clock.defer(() => handlers.onClose('connection reset'));
    });
    clock.defer(() => handlers.onOpen());
    return end((frame) => {
      this.#recordCommands(id, frame);
      server.running?.onClientFrame(link, frame);
    });
  }

  #recordCommands(node: NodeId, frame: Uint8Array): void {
    for (const { body } of decodeRequests(frame)) {
      if (body.type !== 'group' || body.request.type !== 'execute') continue;
      const { session, commands } = body.request;
      for (const { sequence, command } of decodeCommands(commands))
        this.#output.push(
          `${this.#name} sends n${node} (session ${session}, sequence ${sequence}): ${commandText(command)}`,
        );
    }
  }
}
