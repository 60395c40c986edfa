/**
 * Who may send which request. Stateless.
 *
 * Invariants: a new request or role does not compile without a rule here, nor an operation without a scope in its
 * definition; a batch is allowed only if each of its commands is.
 */
import type { AccessRequest, CommandBlock, GroupRequest, RequestBody, Role } from '@kvorum/common';
import { CommandCursor } from '@kvorum/common';
import { definitionOfCommand } from '@kvorum/common/internal';
import { isLeaseFeed } from '../../features/watch/check-watch.ts';
import { Attachments } from '../../state/attachments/attachments.ts';
import { hasCommands, hasKey, hasKeys, hasOperation, hasRange } from '../../state/token-prefixes.ts';

/** Each rank includes the lower ones. Only a node certificate has the rank `node`. */
export type Rank = Role | 'node';

const levels: Readonly<Record<Rank, number>> = { monitor: 0, reader: 1, writer: 2, admin: 3, node: 4 };

export function includes(rank: Rank, needed: Rank): boolean {
  return levels[rank] >= levels[needed];
}

interface Rule<Request> {
  /** The lowest rank that may send the request. */
  rank(request: Request): Rank;
  /** Whether a token that is limited to these prefixes may send it. */
  isWithin(request: Request, prefixes: readonly Uint8Array[]): boolean;
}

type Rules<Request extends { type: string }> = {
  readonly [Type in Request['type']]: Rule<Extract<Request, { type: Type }>>;
};

/** The rule of a request that names and reveals no keys. */
const keyless = (rank: Rank): Rule<unknown> => ({ rank: () => rank, isWithin: () => true });

const readRule: Rule<Extract<GroupRequest, { type: 'read' | 'local-read' }>> = {
  rank: () => 'reader',
  isWithin: ({ query }, prefixes) => (query.type === 'gets' ? hasKeys(prefixes, query) : hasOperation(prefixes, query)),
};

const groupRules: Rules<GroupRequest> = {
  revision: keyless('reader'),
  read: readRule,
  'local-read': readRule,
  'open-session': keyless('writer'),
  execute: {
    rank: ({ commands }) => (needsAdmin(commands) ? 'admin' : 'writer'),
    isWithin: ({ commands }, prefixes) => hasCommands(prefixes, commands),
  },
};

function needsAdmin(commands: CommandBlock): boolean {
  for (const cursor = new CommandCursor(commands); cursor.next();)
    if (definitionOfCommand(cursor.type).needsAdmin?.(cursor.decode()) === true) return true;
  return false;
}

const accessRanks: Readonly<Record<AccessRequest['type'], Rank>> = {
  create: 'admin',
  list: 'admin',
  revoke: 'admin',
  enforce: 'admin',
  fetch: 'node',
  backup: 'admin',
  restore: 'admin',
  replace: 'admin',
};

const requestRules: Rules<RequestBody> = {
  layout: keyless('monitor'),
  status: keyless('monitor'),
  // A token that is not an admin's is shown only its own connections.
  clients: { rank: ({ disconnect }) => (disconnect ? 'admin' : 'monitor'), isWithin: () => true },
  // These two act only on a stream that the same connection was allowed to open.
  credit: keyless('monitor'),
  cancel: keyless('monitor'),
  group: {
    rank: ({ request }) => ruleOf(groupRules, request).rank(request),
    isWithin: ({ request }, prefixes) => ruleOf(groupRules, request).isWithin(request, prefixes),
  },
  export: { rank: () => 'reader', isWithin: () => false },
  // Each read of the snapshot is authorized by itself.
  snapshot: keyless('reader'),
  watch: {
    rank: () => 'reader',
    isWithin: ({ target }, prefixes) => {
      // The lease feed reveals only revisions.
      if (isLeaseFeed(target)) return true;
      if (target.type === 'expiries') return false;
      const key = target.type === 'range' ? target.start : target.type === 'key' ? target.key : target.name;
      // A watch of attachments would outlast a rename of their owner.
      if (Attachments.at(key) !== undefined) return false;
      return target.type === 'range' ? hasRange(prefixes, key, target.end) : hasKey(prefixes, key, 0, key.length);
    },
  },
  finalize: keyless('admin'),
  scrub: keyless('admin'),
  change: keyless('admin'),
  access: { rank: ({ request }) => accessRanks[request.type], isWithin: () => false },
  'check-in': keyless('node'),
};

export function rankFor(body: RequestBody): Rank {
  return ruleOf(requestRules, body).rank(body);
}

export function isWithin(body: RequestBody, prefixes: readonly Uint8Array[]): boolean {
  return ruleOf(requestRules, body).isWithin(body, prefixes);
}

/** The compiler cannot follow that a request and the rule under its type belong together. */
function ruleOf<Request extends { type: string }>(rules: Rules<Request>, request: Request): Rule<Request> {
  return rules[request.type as Request['type']];
}
