/** Nodes with common mistakes, each of which its workload's checker must catch. */
import type { Body, MaelstromNode } from '../../src/index.ts';
import { RpcError } from '../../src/index.ts';

export type SetUp = (node: MaelstromNode) => void;

/** The broken nodes, by a description of their mistake. */
export type BrokenNodes = Readonly<Record<string, SetUp>>;

/**
 * The first node holds all data, and the others forward to it. This has no anomalies unless a mistake is added, and no
 * fault tolerance.
 */
function atFirstNode(
  types: readonly string[],
  create: (node: MaelstromNode) => (body: Body) => Promise<Body> | Body,
): SetUp {
  return (node) => {
    const serve = create(node);
    for (const type of types) {
      node.handle(`first: ${type}`, ({ asked }) => serve(asked as Body));
      node.handle(type, async (body) => {
        const first = node.nodeIds[0] as string;
        if (node.id === first) return serve(body);
        const reply = await node.rpc(first, { type: `first: ${type}`, asked: body });
        return Object.fromEntries(Object.entries(reply).filter(([name]) => name !== 'in_reply_to')) as unknown as Body;
      });
    }
  };
}

export const echo: BrokenNodes = {
  'echoes a different text': (node) =>
    node.handle('echo', ({ echo: text }) => ({ type: 'echo_ok', echo: `${String(text)}!` })),
  'echoes the previous request': (node) => {
    let last: unknown = 'nothing';
    node.handle('echo', ({ echo: text }) => {
      const reply = { type: 'echo_ok', echo: last };
      last = text;
      return reply;
    });
  },
  'refuses every request at n1': (node) =>
    node.handle('echo', ({ echo: text }) => {
      if (node.id === 'n1') throw new RpcError('temporarily-unavailable', 'ask somebody else');
      return { type: 'echo_ok', echo: text };
    }),
};

export const uniqueIds: BrokenNodes = {
  'uses a local counter without the node id': (node) => {
    let last = 0;
    node.handle('generate', () => ({ type: 'generate_ok', id: (last += 1) }));
  },
  'uses the wall clock as the id': (node) =>
    node.handle('generate', () => ({ type: 'generate_ok', id: node.clock.wallMs() })),
  'draws from too few numbers': (node) =>
    node.handle('generate', () => ({ type: 'generate_ok', id: node.random.nextUint32() % 1000 })),
};

/** The broken nodes for broadcast and g-set, which differ only in the names of their messages and fields. */
function sets(add: string, element: string, elements: string): BrokenNodes {
  const answer = (node: MaelstromNode, read: () => unknown[], onAdd: (value: unknown) => void): void => {
    node.handle('topology', () => ({ type: 'topology_ok' }));
    node.handle('read', () => ({ type: 'read_ok', [elements]: read() }));
    node.handle(add, (body) => {
      onAdd(body[element]);
      return { type: `${add}_ok` };
    });
  };
  const tellOnce = (node: MaelstromNode, take: (value: unknown) => void, value: unknown): void => {
    take(value);
    for (const peer of node.peers) node.send(peer, { type: 'tell', value });
  };
  return {
    'never forwards a value': (node) => {
      const values: unknown[] = [];
      answer(
        node,
        () => values,
        (value) => values.push(value),
      );
    },
    'tells the others once, also when they are cut off': (node) => {
      const values = new Set<unknown>();
      node.handle('tell', ({ value }) => void values.add(value));
      answer(
        node,
        () => [...values],
        (value) => tellOnce(node, (each) => values.add(each), value),
      );
    },
    'remembers the last ones only': (node) => {
      const values: unknown[] = [];
      node.handle('tell', ({ value }) => void values.push(value));
      answer(
        node,
        () => values.slice(-50),
        (value) => tellOnce(node, (each) => values.push(each), value),
      );
    },
    'stores every value twice': (node) => {
      const values: unknown[] = [];
      node.handle('tell', ({ value }) => void values.push(value, value));
      answer(
        node,
        () => values,
        (value) => tellOnce(node, (each) => values.push(each), value),
      );
    },
  };
}

export const broadcast = sets('broadcast', 'message', 'messages');
export const gSet = sets('add', 'element', 'value');

function counterNode(node: MaelstromNode, read: () => number, add: (delta: number) => void): void {
  node.handle('read', () => ({ type: 'read_ok', value: read() }));
  node.handle('add', ({ delta }) => {
    add(delta as number);
    return { type: 'add_ok' };
  });
}

export const counters: BrokenNodes = {
  'counts only local additions': (node) => {
    let sum = 0;
    counterNode(
      node,
      () => sum,
      (delta) => (sum += delta),
    );
  },
  'lets the last sum win': (node) => {
    let sum = 0;
    node.handle('sum', ({ value }) => {
      sum = value as number;
      return undefined;
    });
    counterNode(
      node,
      () => sum,
      (delta) => {
        sum += delta;
        for (const peer of node.peers) node.send(peer, { type: 'sum', value: sum });
      },
    );
  },
  'applies a retried addition twice': (node) => {
    let sum = 0;
    node.handle('told', ({ delta }) => {
      sum += delta as number;
      return { type: 'told_ok' };
    });
    const tell = (peer: string, delta: number): void => {
      // The mistake: only the reply may have been lost, so the retry adds the delta twice.
      node.rpc(peer, { type: 'told', delta }, 500).catch(() => tell(peer, delta));
    };
    counterNode(
      node,
      () => sum,
      (delta) => {
        sum += delta;
        for (const peer of node.peers) tell(peer, delta);
      },
    );
  },
};

/** Keeps the logs at the first node. `change` adds a mistake. */
function logs(change: {
  readonly append?: (log: unknown[], record: unknown) => number;
  readonly read?: (pairs: [number, unknown][]) => [number, unknown][];
  readonly keepsEmptyKeys?: boolean;
}): SetUp {
  const { append = (log, record) => log.push(record) - 1, read = (pairs) => pairs, keepsEmptyKeys = false } = change;
  return atFirstNode(['send', 'poll', 'commit_offsets', 'list_committed_offsets'], () => {
    const all = new Map<string, unknown[]>();
    return (body) => {
      if (body.type === 'commit_offsets') return { type: 'commit_offsets_ok' };
      if (body.type === 'list_committed_offsets') return { type: 'list_committed_offsets_ok', offsets: {} };
      if (body.type === 'send') {
        const log = all.get(body['key'] as string) ?? [];
        all.set(body['key'] as string, log);
        return { type: 'send_ok', offset: append(log, body['msg']) };
      }
      const msgs = Object.entries(body['offsets'] as Record<string, number>).flatMap(([key, from]) => {
        const pairs = (all.get(key) ?? [])
          .slice(from)
          .map((record, place): [number, unknown] => [from + place, record]);
        return pairs.length > 0 || keepsEmptyKeys ? [[key, read(pairs)]] : [];
      });
      return { type: 'poll_ok', msgs: Object.fromEntries(msgs) as unknown };
    };
  });
}

let appended = 0;
export const kafka: BrokenNodes = {
  'loses a record now and then': logs({
    append: (log, record) => ((appended += 1) % 20 === 0 ? log.length : log.push(record) - 1),
  }),
  'gives an offset out twice': logs({
    append: (log, record) => Math.max(0, log.push(record) - (log.length % 10 === 0 ? 2 : 1)),
  }),
  'has a record twice': logs({
    append: (log, record) => (log.length % 10 === 9 ? log.push(record, record) - 2 : log.push(record) - 1),
  }),
  'leaves out records of a long poll': logs({ read: (pairs) => pairs.filter((_, place) => place !== 1) }),
  'has the newest first': logs({ read: (pairs) => pairs.reverse() }),
  'answers [] for a key that was never written': logs({ keepsEmptyKeys: true }),
};

/** The node that the broken kafka nodes are made from, without a mistake. */
export const soundKafka = logs({});

/**
 * Answers correctly, but copies each key of a commit to its peers in a message of its own, which repeats up to 16 KB of
 * the unconfirmed messages before it.
 */
export const floodingKafka: SetUp = (node) => {
  soundKafka(node);
  node.handlePeers('committed', () => undefined);
  node.handle('commit_offsets', (body) => {
    let unconfirmed = '';
    for (const [key, offset] of Object.entries(body['offsets'] as Record<string, number>)) {
      const command = JSON.stringify({ type: 'offer', command: { origin: node.id, type: 'commit', key, offset } });
      for (const peer of node.peers) node.send(peer, { type: 'committed', command, unconfirmed });
      if (unconfirmed.length < 16 * 1024) unconfirmed += command;
    }
    return { type: 'commit_offsets_ok' };
  });
};

const pause = (node: MaelstromNode, ms: number): Promise<void> =>
  new Promise((resolve) => void node.clock.setTimer(ms, resolve));

function register(read: () => unknown, write: (value: unknown) => void, { type, from, to, value }: Body): Body {
  if (type === 'write') {
    write(value);
    return { type: 'write_ok' };
  }
  const now = read();
  if (now === undefined) throw new RpcError('key-does-not-exist', '');
  if (type === 'read') return { type: 'read_ok', value: now };
  if (now !== from) throw new RpcError('precondition-failed', '');
  write(to);
  return { type: 'cas_ok' };
}

const REGISTER_TYPES = ['read', 'write', 'cas'];
export const linKv: BrokenNodes = {
  'reads from an asynchronous local copy': (node) => {
    const values = new Map<unknown, unknown>();
    node.handle('tell', ({ key, value }) => void values.set(key, value));
    for (const type of REGISTER_TYPES)
      node.handle(type, (body) => {
        const { key } = body;
        const write = (value: unknown): void => {
          values.set(key, value);
          for (const peer of node.peers) node.send(peer, { type: 'tell', key, value });
        };
        return register(() => values.get(key), write, body);
      });
  },
  'pauses between the compare and the swap': atFirstNode(REGISTER_TYPES, (node) => {
    const values = new Map<unknown, unknown>();
    return async (body) => {
      const seen = values.get(body['key']);
      if (body.type === 'cas') await pause(node, 50);
      return register(
        () => (body.type === 'cas' ? seen : values.get(body['key'])),
        (value) => values.set(body['key'], value),
        body,
      );
    };
  }),
  'acknowledges first and writes later': atFirstNode(REGISTER_TYPES, (node) => {
    const values = new Map<unknown, unknown>();
    return (body) =>
      register(
        () => values.get(body['key']),
        (value) => void node.clock.setTimer(100, () => values.set(body['key'], value)),
        body,
      );
  }),
};

type Operation = readonly [type: string, key: unknown, value: unknown];

/** Runs a transaction's operations one by one on the first node's state. `change` adds a mistake. */
function transactions(
  write: string,
  change: {
    /** The pause before each operation. */
    readonly pauseMs?: number;
    /** Every nth transaction is refused after it has taken effect. */
    readonly refuses?: number;
    /** Every third transaction reads a state that is this many transactions old. */
    readonly staleBy?: number;
  },
): SetUp {
  return atFirstNode(['txn'], (node) => {
    const states: Map<unknown, unknown>[] = [new Map()];
    let count = 0;
    return async (body) => {
      count += 1;
      const now = new Map(states.at(-1));
      const past = states.at(-1 - (count % 3 === 0 ? (change.staleBy ?? 0) : 0)) ?? now;
      const txn: Operation[] = [];
      for (const [type, key, value] of body['txn'] as Operation[]) {
        if (change.pauseMs !== undefined) await pause(node, change.pauseMs);
        const state = change.pauseMs === undefined ? now : (states.at(-1) as Map<unknown, unknown>);
        const before =
          type === 'r' && !now.has(key) ? past.get(key) : (type === 'r' && past !== now ? past : state).get(key);
        if (type === write)
          state.set(key, write === 'w' ? value : [...((before as unknown[] | undefined) ?? []), value]);
        txn.push([type, key, type === write ? value : (before ?? null)]);
      }
      if (change.pauseMs === undefined) states.push(now);
      if (change.refuses !== undefined && count % change.refuses === 0) throw new RpcError('txn-conflict', 'try again');
      return { type: 'txn_ok', txn };
    };
  });
}

function brokenTransactions(write: string): BrokenNodes {
  return {
    'interleaves transactions': transactions(write, { pauseMs: 20 }),
    'refuses a transaction that took effect': transactions(write, { refuses: 10 }),
    'reads a stale state': transactions(write, { staleBy: 5 }),
  };
}

export const txnListAppend = brokenTransactions('append');
export const txnRwRegister = brokenTransactions('w');
