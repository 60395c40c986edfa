/**
 * `kvorum cluster clients`: lists the client connections of each node, or disconnects some.
 */
import type { NodeClients } from '@kvorum/client/internal';
import { clientsOf } from '@kvorum/client/internal';
import { showDuration } from '@kvorum/common';
import { showSize } from '@kvorum/common/internal';
import type { ClientGroup } from '@kvorum/common/internal';
import { exitStatus } from '../process/exit-status.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { titled } from '../text/table.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { UsageError } from '../text/words.ts';
import type { ClusterCommandContext } from './run-command.ts';

export interface ClientsFlags {
  readonly node?: string;
  readonly tokenName?: string;
  readonly address?: string;
  readonly name?: string;
  readonly disconnect?: boolean;
}

const TITLES = 'NODE TOKEN ADDRESS NAME PROTOCOL CONNS AGE REQ/S IN/S OUT/S WATCHES BUFFERED'.split(' ');
const RECONNECTS = 'A client that is still running reconnects. To keep it out, stop it or revoke its token.';

export async function runClients(context: ClusterCommandContext, flags: ClientsFlags): Promise<Report> {
  const { client, output, signal } = context;
  const { node, tokenName: token, address, name, disconnect = false } = flags;
  if (disconnect && (token ?? address ?? name) === undefined)
    throw new UsageError('nothing was disconnected: choose the clients with --token-name, --address or --name');
  const nodes = await clientsOf(client, { node, filter: { token, address, name }, disconnect }, { signal });
  const rows = nodes.flatMap((each) => each.groups.map((group) => [each.node, ...cellsOf(group)].map(escapeControls)));
  const table = rows.length > 0 ? titled(TITLES, rows, output.paintData) : ['no client matches'];
  const lines = [...table, ...nodes.flatMap(notesOn)];
  const silent = nodes.filter(({ state }) => state === 'no-answer').length;
  const status = (disconnect ? silent > 0 : silent === nodes.length) ? exitStatus.unreachable : exitStatus.done;
  if (!disconnect) return { json: { command: 'clients', nodes }, lines, status };
  const disconnected = nodes.reduce((sum, each) => sum + each.connections, 0);
  const json = { command: 'clients', disconnected, nodes };
  if (disconnected === 0) return { json, lines, status: status || exitStatus.mismatch };
  const done = ok(output, `closed ${disconnected} ${disconnected === 1 ? 'connection' : 'connections'}`);
  return { json, lines: [...lines, done], notices: [RECONNECTS], status, hasWritten: true };
}

function cellsOf(group: ClientGroup): string[] {
  const { token, address, via, name, protocol, connections, ageMs, requestsPerSecond } = group;
  return [
    token || '-',
    via === '' ? address : `${address} via ${via}`,
    name || '-',
    protocol,
    String(connections),
    connections === 0 ? '-' : showAge(ageMs),
    protocol === 'relay' ? '-' : String(requestsPerSecond < 10 ? requestsPerSecond : Math.round(requestsPerSecond)),
    showSize(Math.round(group.receivedBytesPerSecond)),
    showSize(Math.round(group.sentBytesPerSecond)),
    String(group.watches),
    showSize(group.bufferedBytes),
  ];
}

/** Formats an age, rounded down to the largest unit that fits twice. */
function showAge(ageMs: number): string {
  const unitMs = [86_400_000, 3_600_000, 60_000].find((each) => ageMs >= 2 * each) ?? 1000;
  return ageMs < 1000 ? '0s' : showDuration(ageMs - (ageMs % unitMs));
}

function notesOn({ node, state, groups, connections }: NodeClients): string[] {
  if (state === 'no-answer') return [`${node} does not answer`];
  const unlisted = connections - groups.reduce((sum, group) => sum + group.connections, 0);
  return unlisted > 0 ? [`${node} has ${unlisted} more connections in smaller groups`] : [];
}
