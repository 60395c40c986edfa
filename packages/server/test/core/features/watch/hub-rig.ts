/** A watch hub behind the real endpoint. The test plays the replicas and their leaders. */
import type { Change, GroupId, Layout, Limits, Version } from '@kvorum/common';
import { allOperationTypes, MetricsRegistry, settingsWith } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { ManualClock } from '@kvorum/testing';
import { b, layoutOf, ScriptedProtocol } from '@kvorum/test-support/core/values';
import type { ClientLink } from '../../../../src/core/requests/client-endpoint.ts';
import { ClientEndpoint } from '../../../../src/core/requests/client-endpoint.ts';
import { RequestMetrics } from '../../../../src/core/requests/request-metrics.ts';
import type { ChangeSink, PreparedChange } from '../../../../src/core/state/change-sink.ts';
import type { CoordinationView } from '../../../../src/core/state/key-value-machine.ts';
import { keyLock, LockSet } from '../../../../src/core/state/intents/lock-set.ts';
import { WatchHub } from '../../../../src/core/features/watch/watch-hub.ts';
import { WireClient } from './wire-client.ts';

export interface FakeReplica {
  readonly sink: ChangeSink;
  readonly hasState: true;
  readonly applied: {
    revision: Version;
    readonly isBeingReplaced: boolean;
    splits: number;
    readonly coordination: {
      readonly intents: LockSet;
      readonly history: { readonly view: undefined };
      largeCommits?: CoordinationView['largeCommits'];
    };
  };
  /** What the leader confirms, if it is not the applied revision. */
  leader: Version | 'unreachable' | undefined;
}

/** Reports a change as a state machine does. A put is a slice of a larger entry, or not. */
export function report(sink: ChangeSink, change: Change, asSlice = true): void {
  const { key, revision } = change;
  if (change.type === 'put') {
    const { value } = change;
    const entry = new Uint8Array(key.length + value.length + 2);
    entry.set(key, 1);
    entry.set(value, key.length + 2);
    if (asSlice) sink.put(entry, 1, key.length + 1, revision, entry, key.length + 2, entry.length);
    else sink.put(key, 0, key.length, revision, value, 0, value.length);
  } else if (change.type === 'granted') sink.granted(key, revision, change.token, change.value);
  else if (change.type === 'released') sink.released(key, revision, change.token);
  else sink[change.type](key, revision);
}

export class HubRig {
  readonly clock = new ManualClock();
  readonly metrics = new MetricsRegistry();
  readonly hub: WatchHub;
  layout: Layout;
  queries = 0;
  /** Called after each turn. */
  onTurn = (): void => undefined;
  readonly #endpoint: ClientEndpoint;
  readonly #replicas = new Map<GroupId, FakeReplica>();
  readonly #links = new Map<WireClient, ClientLink>();
  readonly #turnListeners = new Set();
  #isScheduled = false;

  constructor(limits: Partial<Limits> = {}, partitions = 1) {
    const { clock, metrics } = this;
    const settings = settingsWith({ limits: { sharesPerGroupMax: 1, ...limits } });
    const schedule = (): void => this.#schedule();
    this.layout = layoutOf(partitions);
    const hub = new WatchHub({
      self: 1,
      clock,
      settings,
      metrics,
      loop: { schedule, wake: () => undefined },
      turnListeners: this.#turnListeners,
      trailsLeader: () => false,
      stateStorage: {},
      protocols: new ScriptedProtocol(this.layout.groups[1]?.protocol, allOperationTypes).table,
      layout: () => this.layout,
      sendToLeader: ({ group }, waiter) => {
        this.queries += 1;
        const { applied, leader: revision = applied.revision } = this.replica(group);
        if (revision === 'unreachable') return;
        clock.setTimer(1, () => waiter.reply({ type: 'revision', served: { node: 2, ballot: 1, revision } }));
      },
    });
    this.hub = hub;
    this.#endpoint = new ClientEndpoint(
      (body, responder, link) => {
        if (body.type === 'watch') hub.start(body, responder, link);
        else responder.reply({ type: 'status', json: '{}' });
      },
      schedule,
      settings,
      { clock, metrics, requests: new RequestMetrics(metrics) },
    );
    for (let group = 1; group <= partitions; group += 1) this.open(group, 0);
  }

  open(group: GroupId, revision: Version): void {
    const create = (sink: ChangeSink): FakeReplica => ({
      sink,
      hasState: true,
      applied: {
        revision,
        isBeingReplaced: false,
        splits: 0,
        coordination: { intents: new LockSet(), history: { view: undefined } },
      },
      leader: undefined,
    });
    this.#replicas.set(group, this.hub.openGroup(group, create));
  }

  replica(group: GroupId = 1): FakeReplica {
    return this.#replicas.get(group) as FakeReplica;
  }

  connect(account?: ClientAccount): WireClient {
    return new WireClient((connection) => {
      const link = this.#endpoint.open(Object.assign(connection, { account }));
      this.#links.set(connection, link);
      return (frame) => this.#endpoint.onFrame(link, frame);
    });
  }

  disconnect(client: WireClient): void {
    this.#endpoint.onClose(this.#links.get(client) as ClientLink);
  }

  /** The group has applied entries up to this revision. */
  advanceTo(revision: Version, group: GroupId = 1): void {
    this.replica(group).applied.revision = revision;
    this.hub.onApplied(group);
    this.#schedule();
  }

  /** Applies a put in the current turn. */
  put(key: string, valueBytes = 1, group: GroupId = 1): void {
    const { sink, applied } = this.replica(group);
    const revision = applied.revision + 1;
    report(sink, { type: 'put', revision, key: b(key), value: new Uint8Array(valueBytes) });
    this.advanceTo(revision, group);
  }

  /** Applies a prepare in the current turn, and returns the function that applies its finish. */
  prepare(changes: readonly PreparedChange[], group: GroupId = 1): (isCommitted: boolean) => void {
    const { sink, applied } = this.replica(group);
    const revision = applied.revision + 1;
    const locks = { shared: [], exclusive: changes.map(({ key }) => keyLock(key)) };
    applied.coordination.intents.add(revision, locks);
    sink.prepared(revision, changes);
    this.advanceTo(revision, group);
    return (isCommitted) => {
      applied.coordination.intents.remove(revision, locks);
      sink.finished(revision, isCommitted);
      this.advanceTo(applied.revision + 1, group);
    };
  }

  /** Like the node's loop, it ignores a request for a turn while a turn is running. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.clock.defer(() => {
      for (const listener of this.#turnListeners) listener.endTurn();
      this.#endpoint.flush();
      this.#isScheduled = false;
      this.onTurn();
    });
  }
}
