/**
 * A model of a cluster behind a `Dialer`: each group is a list of writes with a session table. It executes puts and
 * gets, and answers each request with the next fault of a script.
 */
import type {
  Clock,
  CommandOutcome,
  Connection,
  ConnectionHandlers,
  Dialer,
  ErrorCode,
  ExecuteRequest,
  GroupId,
  GroupRequest,
  Layout,
  NodeId,
  ReplyBody,
  Served,
  Version,
  Versioned,
} from '@kvorum/common';
import { decodeCommands, decodeRequests, decodeUtf8, encodeReplies, GetCursor } from '@kvorum/common';

export const faults = [
  'none',
  /** The connection closes before, or after, the request is executed. */
  'lose-request',
  'lose-reply',
  /** The request is executed and never answered. */
  'silence',
  /** The request is executed long after the client has retried it. */
  'delay',
  'outcome-unknown',
  'not-leader',
  'busy',
  /** Makes the client split a batch and send each operation alone. */
  'wrong-group',
  /** Only a part of a batch is served: every other command, or the first half of the gets. */
  'partial',
  'expire-sessions',
  /** A replica refuses a local read because it lags. */
  'behind',
  /** A replica answers a local read from a state older than the floor. */
  'ignore-floor',
] as const;
export type Fault = (typeof faults)[number];

/** The cluster refuses this key as too large, and sometimes the whole batch that contains it. */
export const REFUSED_KEY = 'refused';

const DELAY_MS = 2500;

export const layout: Layout = {
  clusterId: 'c',
  epoch: 1,
  clusterVersion: 8,
  routing: 'tag',
  nodes: [1, 2, 3].map((id) => ({ id, address: { host: 'a', port: id }, instance: `i${id}` })),
  groups: [0, 1, 2].map((id) => ({ id, members: [1, 2, 3], protocol: 'sequence-paxos' })),
};

export class ModelGroup {
  revision: Version = 1;
  readonly writes: ({ readonly key: string } & Versioned)[] = [];
  readonly sessions = new Map<number, { floor: number; readonly replies: Map<number, CommandOutcome> }>();

  valueAt(key: string, revision: Version): Versioned | undefined {
    const write = this.writes.findLast((each) => each.key === key && each.version <= revision);
    return write && { version: write.version, value: write.value };
  }

  write(key: string, value: Uint8Array, after: Version = 0): Version {
    this.revision = Math.max(this.revision, after) + 1;
    this.writes.push({ key, version: this.revision, value });
    return this.revision;
  }

  openSession(): number {
    this.revision += 1;
    this.sessions.set(this.revision, { floor: 0, replies: new Map() });
    return this.revision;
  }

  execute({ session: id, floor, after, commands }: ExecuteRequest, isPartial: boolean): CommandOutcome[] {
    const session = this.sessions.get(id);
    return decodeCommands(commands).map(({ sequence, command }, place) => {
      if (command.type !== 'put') throw new Error(`the model has no ${command.type}`);
      if (session === undefined) return refused('session-expired');
      session.floor = Math.max(session.floor, floor);
      if (sequence < session.floor) return refused('bad-request');
      const key = decodeUtf8(command.key);
      if (key === REFUSED_KEY) return refused('too-large');
      const known = session.replies.get(sequence);
      if (known !== undefined) return known;
      if (isPartial && place % 2 === 1) return refused('busy');
      const result = { type: 'written', version: this.write(key, command.value, after) } as const;
      session.replies.set(sequence, result);
      return result;
    });
  }
}

function refused(code: ErrorCode, leader: NodeId = 0): Extract<ReplyBody, { type: 'refused' }> {
  return { type: 'refused', code, message: code, leader, epoch: 0 };
}

export class ModelCluster implements Dialer {
  /** The faults that have struck. */
  readonly struck = new Set<Fault>();
  readonly #clock: Clock;
  readonly #script: Fault[];
  readonly #groups = layout.groups.map(() => new ModelGroup());

  constructor(clock: Clock, script: readonly Fault[]) {
    this.#clock = clock;
    this.#script = [...script];
  }

  group(id: GroupId): ModelGroup {
    return this.#groups[id] as ModelGroup;
  }

  dial({ port: node }: { readonly port: number }, handlers: ConnectionHandlers): Connection {
    let isOpen = true;
    const later = (event: () => void): void => void this.#clock.setTimer(node, () => isOpen && event());
    const reset = (): void =>
      later(() => {
        isOpen = false;
        handlers.onClose('connection reset');
      });
    later(() => handlers.onOpen());
    const send = (frame: Uint8Array): void => {
      for (const { id, body } of decodeRequests(frame.slice())) {
        const reply = body.type === 'group' ? this.#answer(node, body.request) : ({ type: 'layout', layout } as const);
        if (reply === 'reset') reset();
        else if (reply !== undefined) later(() => handlers.onFrame(encodeReplies([{ id, body: reply }])));
      }
    };
    return { remote: `n${node}`, send, backlogBytes: () => 0, close: () => void (isOpen = false) };
  }

  #answer(node: NodeId, request: GroupRequest): ReplyBody | 'reset' | undefined {
    const fault = this.#script.shift() ?? 'none';
    this.struck.add(fault);
    if (fault === 'lose-request') return 'reset';
    if (fault === 'not-leader') return refused(fault, (node % 3) + 1);
    if (fault === 'busy' || fault === 'wrong-group') return refused(fault);
    if (fault === 'behind' && request.type === 'local-read') return refused(fault);
    if (fault === 'delay') {
      this.#clock.setTimer(DELAY_MS, () => this.#serve(node, request, fault));
      return undefined;
    }
    if (fault === 'expire-sessions') this.group(request.group).sessions.clear();
    const reply = this.#serve(node, request, fault);
    if (fault === 'lose-reply') return 'reset';
    if (fault === 'outcome-unknown') return refused(fault);
    return fault === 'silence' ? undefined : reply;
  }

  #serve(node: NodeId, request: GroupRequest, fault: Fault): ReplyBody {
    const group = this.group(request.group);
    const served = (revision = group.revision): Served => ({ node, ballot: 1, revision });
    switch (request.type) {
      case 'open-session':
        return { type: 'session', session: group.openSession(), served: served() };
      case 'revision':
        return { type: 'revision', served: served() };
      case 'execute': {
        const keys = decodeCommands(request.commands).map(({ command }) => decodeUtf8(command.key));
        if (fault !== 'partial' && keys.includes(REFUSED_KEY)) return refused('too-large');
        return { type: 'results', results: group.execute(request, fault === 'partial'), served: served() };
      }
      case 'read':
        return read(group, request, served(), fault);
      case 'local-read': {
        // Replicas lag as far as the request allows.
        const floor = fault === 'ignore-floor' ? 0 : (request.floor ?? 0);
        const revision = Math.max(1, floor, request.after?.revision ?? 0);
        return read(group, request, served(Math.min(revision, group.revision)), fault);
      }
    }
  }
}

function read(
  group: ModelGroup,
  { query }: Extract<GroupRequest, { query: unknown }>,
  served: Served,
  fault: Fault,
): ReplyBody {
  const valueOf = (key: Uint8Array): Versioned | undefined => group.valueAt(decodeUtf8(key), served.revision);
  if (query.type !== 'gets') return { type: 'value', found: valueOf(query.key), served };
  const found: (Versioned | undefined)[] = [];
  for (const cursor = new GetCursor(query); cursor.next();) found.push(valueOf(cursor.decode().key));
  return { type: 'values', found: fault === 'partial' ? found.slice(0, Math.ceil(found.length / 2)) : found, served };
}
