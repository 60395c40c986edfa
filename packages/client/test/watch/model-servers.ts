/**
 * A model of the servers for the watch engine: one log per group, and members with their own floor, faults and stream
 * credit.
 */
import type {
  Change,
  FloorReason,
  GroupId,
  Layout,
  NodeId,
  ScanQuery,
  Version,
  WatchEnd,
  WatchPart,
  WatchRequest,
} from '@kvorum/common';
import { decodeUtf8, encodeChanges, encodeUtf8, KvorumError } from '@kvorum/common';
import type { LargeCommit } from '@kvorum/common/internal';
import { ManualClock } from '@kvorum/testing';
import type { Answer, OnPushed, ReplyStream } from '../../src/core/links/node-link.ts';
import type { ClientTimings } from '../../src/core/timings.ts';
import { defaultClientTimings } from '../../src/core/timings.ts';
import type { PageAt, WatchHost } from '../../src/core/watch/watch-host.ts';

export const GROUPS = [1, 2, 3];
export const NODES = [1, 2, 3, 4];
const STEP_MS = 50;
const PROGRESS_MS = 500;
const PAGE_KEYS = 2;

/** `down` refuses connections, `silent` never answers, and `isolated` answers without hearing from the leader. */
export type Fault = 'down' | 'silent' | 'isolated';

interface Stream {
  readonly node: NodeId;
  readonly splits: number;
  readonly groups: Map<GroupId, { sent: Version | undefined; sentMs: number }>;
  readonly onPushed: OnPushed;
  readonly done: (answer: Answer) => void;
  credit: number;
}

export class ModelGroup {
  readonly log: Change[] = [];
  readonly floors = new Map<NodeId, { readonly floor: Version; readonly reason: FloorReason }>();
  readonly largeCommits: LargeCommit[] = [];
  members = [1, 2, 3];
  revision = 1;

  /** Writes the keys in one revision; undefined deletes. */
  commit(writes: Readonly<Record<string, string | undefined>>): void {
    const revision = (this.revision += 1);
    for (const [name, value] of Object.entries(writes)) {
      const key = encodeUtf8(name);
      this.log.push(
        value === undefined
          ? { type: 'delete', revision, key }
          : { type: 'put', revision, key, value: encodeUtf8(value) },
      );
    }
  }

  compact(nodes: readonly NodeId[], reason: FloorReason = 'overtaken'): void {
    for (const node of nodes) this.floors.set(node, { floor: this.revision, reason });
  }

  between(from: Version, to: Version): Change[] {
    return this.log.filter(({ revision }) => revision > from && revision <= to);
  }

  stateAt(revision: Version): Map<string, Change> {
    const state = new Map<string, Change>();
    for (const change of this.between(0, revision)) applyChange(state, change);
    return state;
  }
}

export function applyChange(state: Map<string, Change>, change: Change): void {
  if (change.type === 'put') state.set(decodeUtf8(change.key), change);
  else state.delete(decodeUtf8(change.key));
}

export class ModelServers implements WatchHost {
  readonly clock = new ManualClock();
  readonly random = { nextUint32: (): number => this.draw(2 ** 32) };
  readonly timings: ClientTimings;
  readonly streams = new Set<Stream>();
  /** The time of each stream request. */
  readonly openedMs: number[] = [];
  /** The percentage of parts that a faulty server leaves out, and of reads that fail. */
  lossPercent = 0;
  refusal: KvorumError | undefined;
  pushedBytes = 0;
  /** Selects the streams that a step serves. */
  choose = (streams: Stream[]): Stream[] => streams;
  readonly #links = NODES.map(() => ({}));
  readonly #groups = GROUPS.map(() => new ModelGroup());
  readonly #faults = new Map<NodeId, { fault: Fault; sinceMs: number; revisions: Version[] }>();
  readonly #formerCounts: number[] = [];
  #layout = this.#currentLayout();
  #seed: number;

  constructor(seed = 1, timings: Partial<ClientTimings> = {}) {
    this.#seed = seed;
    this.timings = { ...defaultClientTimings, ...timings };
  }

  /** A seeded number below `limit` (mulberry32). */
  draw(limit: number): number {
    this.#seed = (this.#seed + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#seed ^ (this.#seed >>> 15), this.#seed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % limit;
  }

  group(id: GroupId): ModelGroup {
    return this.#groups[id - 1] as ModelGroup;
  }

  /** Doubles the groups. The keys stay where they are, and the host's layout stays until it is refreshed. */
  split(): void {
    this.#formerCounts.push(this.#groups.length);
    this.#groups.push(...this.#groups.map(({ revision }) => Object.assign(new ModelGroup(), { revision })));
  }

  setFault(node: NodeId, fault: Fault | undefined): void {
    const revisions = this.#groups.map(({ revision }) => revision);
    if (fault === undefined) this.#faults.delete(node);
    else this.#faults.set(node, { fault, sinceMs: this.clock.monotonicMs(), revisions });
  }

  /** Lets time pass, and calls `afterStep` whenever the servers have had their turn. */
  run(ms: number, afterStep: () => void = () => undefined): void {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.clock.advance(STEP_MS);
      for (const stream of this.choose([...this.streams])) if (this.streams.has(stream)) this.#serve(stream);
      afterStep();
    }
  }

  layout = (): Layout => this.#layout;
  onLayout: ((layout: Layout) => void) | undefined;
  refreshLayout = (): void => {
    this.#layout = this.#currentLayout();
    this.clock.defer(() => this.onLayout?.(this.#layout));
  };
  leaderOf = (): NodeId => 0;
  isReachable = (node: NodeId): boolean => this.#faults.get(node)?.fault !== 'down';
  attemptTimeoutMs = (): number => this.timings.attemptTimeoutMs;
  linkOf = (node: NodeId): object => this.#links[node - 1] as object;
  checkConnection = (): void => undefined;
  observe = (): void => undefined;

  open(node: NodeId, request: WatchRequest, credit: number, onPushed: OnPushed, done: Stream['done']): ReplyStream {
    const groups = new Map(request.groups.map(({ group, from }) => [group, { sent: from, sentMs: -Infinity }]));
    const stream = { node, splits: request.splits ?? 0, groups, credit, onPushed, done };
    this.streams.add(stream);
    this.openedMs.push(this.clock.monotonicMs());
    return { grant: (bytes) => (stream.credit += bytes), cancel: () => this.streams.delete(stream) };
  }

  /** The page is read after one delay and delivered after another, so changes overtake it. */
  read(group: GroupId, query: ScanQuery, done: (page: PageAt | KvorumError) => void): () => void {
    let cancel = this.clock.setTimer(this.draw(100), () => {
      const page =
        this.draw(100) < this.lossPercent ? new KvorumError('unavailable', 'no leader') : this.#page(group, query);
      cancel = this.clock.setTimer(this.draw(200), () => done(page));
    });
    return () => cancel();
  }

  #page(group: GroupId, query: ScanQuery): PageAt {
    const { revision } = this.group(group);
    const rest = [...this.group(group).stateAt(revision)]
      .filter(([name]) => name >= decodeUtf8(query.key))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([, put]) => (put.type === 'put' ? { key: put.key, value: put.value, version: put.revision } : []));
    return { revision, entries: rest.slice(0, PAGE_KEYS), count: 0, next: rest[PAGE_KEYS]?.key };
  }

  #serve(stream: Stream): void {
    const fault = this.#faults.get(stream.node)?.fault;
    if (fault === 'silent') return;
    if (fault === 'down') return this.#end(stream, { type: 'lost', sent: true, reason: 'connection refused' });
    if (this.refusal !== undefined) {
      const { code, message } = this.refusal;
      return this.#end(stream, { type: 'reply', body: { type: 'refused', code, message, leader: 0, epoch: 0 } });
    }
    if (stream.credit <= 0) return;
    const parts = [...stream.groups.keys()].flatMap((group) => this.#part(stream, group) ?? []);
    if (stream.groups.size === 0) return this.#end(stream, { type: 'reply', body: { type: 'watched', parts } });
    if (parts.length === 0) return;
    const bytes = parts.reduce((sum, part) => sum + 8 + (part.type === 'progress' ? part.changes.length : 0), 0);
    stream.credit -= bytes;
    this.pushedBytes += bytes;
    stream.onPushed({ type: 'watched', parts }, bytes);
  }

  #part({ node, splits, groups }: Stream, group: GroupId): WatchPart | undefined {
    const model = this.group(group);
    const cursor = groups.get(group) ?? { sent: undefined, sentMs: 0 };
    const nowMs = this.clock.monotonicMs();
    const isolation = this.#faults.get(node);
    const applied = isolation?.revisions[group - 1] ?? model.revision;
    const ended = (end: WatchEnd): WatchPart => {
      groups.delete(group);
      return { type: 'ended', group, end };
    };
    if (!model.members.includes(node) || splits < this.#formerCounts.length) return ended({ type: 'moved', epoch: 2 });
    if (isolation !== undefined && (cursor.sent ?? Infinity) > applied) return ended({ type: 'unavailable' });
    const from = cursor.sent ?? applied;
    if (from > applied) return ended({ type: 'future', revision: applied });
    const history = model.floors.get(node);
    if (history !== undefined && from < history.floor) return ended({ type: 'compacted', ...history });
    const to = Math.min(applied, from + 1 + this.draw(4));
    const changes = model.between(from, to);
    if (to === applied && changes.length === 0 && nowMs - cursor.sentMs < PROGRESS_MS) return undefined;
    const isFirst = cursor.sentMs === -Infinity;
    groups.set(group, { sent: to, sentMs: nowMs });
    if (!isFirst && this.draw(100) < this.lossPercent) return undefined;
    const ageMs = to < applied ? undefined : nowMs - (isolation?.sinceMs ?? nowMs);
    const overlapping = model.largeCommits.filter(({ first, last }) => last > from && first <= to);
    const largeCommits = overlapping.length > 0 ? overlapping : undefined;
    return { type: 'progress', group, from, to, changes: encodeChanges(changes), ageMs, largeCommits };
  }

  #end(stream: Stream, answer: Answer): void {
    this.streams.delete(stream);
    stream.done(answer);
  }

  #currentLayout(): Layout {
    const groups = [[1, 2, 3], ...this.#groups.map(({ members }) => members)];
    return {
      clusterId: 'model',
      epoch: 1,
      clusterVersion: 8,
      routing: 'tag',
      nodes: [],
      formerCounts: this.#formerCounts.length === 0 ? undefined : [...this.#formerCounts],
      groups: groups.map((members, id) => ({ id, members, protocol: 'sequence-paxos' })),
    };
  }
}
