/**
 * The summary of a cluster's health, which `kvorum client status` and `kvorum cluster status` share.
 */
import type { NodeStatus } from '@kvorum/client';
import type { ClusterView, Finding, TransactionView } from '@kvorum/client/internal';
import { awaitsRaise, surveyServers, viewStartup } from '@kvorum/client/internal';
import { formatAddress, METADATA_GROUP } from '@kvorum/common';
import { pluralize } from '@kvorum/common/internal';
import { countLed, groupTroubles } from './group-troubles.ts';
import type { Caller } from '../command.ts';
import type { Report } from '../output/report.ts';
import { backupRows, restoreRows, revertRows } from './recovery-rows.ts';
import type { Paint } from '../text/style.ts';
import { alignColumns } from '../text/table.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { versionRows } from './version-view.ts';

export const LOW_DISK = 'low on disk space';

const COLOURS = { healthy: 'green', degraded: 'yellow', forming: 'yellow', unavailable: 'red' } as const;

/** Reports on a given server that has no layout to serve yet. Returns undefined once the client has a layout. */
export async function reportForming({ client, signal: outer, timeoutMs }: Caller): Promise<Report | undefined> {
  if (client.layout !== undefined) return undefined;
  const settled = new AbortController();
  const signal = AbortSignal.any([outer, settled.signal]);
  const ready = client.ready({ signal, timeoutMs }).then(() => undefined);
  const forming = firstForming({ client, signal, timeoutMs }).then((found) => found ?? ready);
  try {
    return await Promise.race([ready, forming]);
  } finally {
    settled.abort();
    await Promise.allSettled([ready, forming]);
  }
}

async function firstForming({ client, signal, timeoutMs }: Caller): Promise<Report | undefined> {
  // The survey must end before the wait for the layout fails.
  const statuses = await surveyServers(client, client.servers, { signal, timeoutMs: Math.ceil(timeoutMs / 2) });
  // A server that has lost its data directory looks like a forming one, and would hide the cluster that it belonged to.
  if (statuses.some((status) => status?.state === 'member' && !awaitsRaise(status))) return undefined;
  const place = statuses.findIndex((status) => status?.state === 'forming' || awaitsRaise(status));
  const [server, status] = [client.servers[place], statuses[place]];
  return server && status && formingReport(formatAddress(server), status);
}

function formingReport(address: string, status: NodeStatus): Report {
  const { state, present = 1, wanted = 0 } = status;
  const { health, findings } = viewStartup(status);
  const texts = findings.map(textOf);
  const outages = texts.map((text) => ({ cause: awaitsRaise(status) ? 'raise' : 'forming', groups: [], text }));
  return {
    json: { command: 'status', state, address, health, nodes: { present, wanted }, outages },
    lines: [`${address}: ${escapeControls(health.sentence)}`, ...texts],
  };
}

function textOf({ text }: Finding): string {
  return escapeControls(text);
}

export function reportStatus(view: ClusterView, paint: Paint, moreRows: readonly string[][] = []) {
  const { layout, health, findings, nodes, groups, outages, transactions, indexBacklog, backup, restore, revert } =
    view;
  const { advice, versions } = view;
  const { clusterId, epoch } = layout;
  const warnings = findings.filter(({ kind }) => kind !== 'outage').map(textOf);
  const up = nodes.filter((node) => node.status !== undefined).length;
  const led = countLed(groups);
  const troubles = groupTroubles(groups);
  const serving = groups.every(({ isLed }) => isLed) ? 'with a leader' : 'serve';
  const judge = (good: boolean, text: string): string => paint(good ? 'green' : 'red', text);
  const facts = alignColumns([
    ['cluster', clusterId],
    ['health', paint(COLOURS[health.level], `${health.level}. ${health.sentence}`)],
    ['epoch', String(epoch)],
    ['protocol', groups.find(({ id }) => id !== METADATA_GROUP)?.protocol ?? ''],
    ['nodes', judge(up === nodes.length, `${up} of ${nodes.length} up`)],
    ['groups', judge(led === groups.length, `${led} of ${groups.length} ${serving}`)],
    ...versionRows(versions),
    ...backupRows(backup),
    ...revertRows(revert),
    ...restoreRows(restore),
    ...transactionRows(transactions),
    ...indexRows(indexBacklog),
    ...moreRows,
    ...warnings.map((warning) => ['warning', paint('yellow', warning)]),
    ...advice.map((text) => ['advice', text]),
  ]);
  const json = {
    command: 'status',
    state: 'formed',
    clusterId,
    epoch,
    health,
    nodes: { up, total: nodes.length },
    groups: { withLeader: led, total: groups.length },
    troubles,
    ...(outages.length > 0 && { outages }),
    warnings,
    ...(advice.length > 0 && { advice }),
    ...versions,
    backup,
    revert,
    restore,
    transactions,
    indexBacklog,
  };
  return {
    json,
    lines: [...facts, ...troubles.map((trouble) => paint('red', trouble)), ...outages.map(({ text }) => text)],
  };
}

function indexRows(backlog: ClusterView['indexBacklog']): string[][] {
  if (backlog === undefined) return [];
  const records = pluralize(backlog.unsettledRecords, 'unsettled record');
  const entries = pluralize(backlog.orphanedEntries, 'orphan');
  const builds = backlog.unreadyIndexes === undefined ? '' : `${backlog.unreadyIndexes} being built, `;
  return [['indexes', `${builds}${records}, ${entries}`]];
}

/** A cluster that has run no transaction across partitions gets no rows. */
function transactionRows({ attempts, intents, commitRecords, oldestIntent }: TransactionView): string[][] {
  const { decided, conflict, aborted, unknown } = attempts;
  if (decided + conflict + aborted + unknown + intents + commitRecords === 0) return [];
  const outcomes = `${decided} decided, ${pluralize(conflict, 'conflict')}, ${aborted} aborted, ${unknown} unknown`;
  const oldest =
    oldestIntent === null
      ? ''
      : `; the oldest is ${oldestIntent.ageMs} ms old, in group ${oldestIntent.group}, with home group ${oldestIntent.home}`;
  return [
    ['txns', `across partitions: ${outcomes}`],
    ['intents', `${intents} open, ${pluralize(commitRecords, 'commit record')}${oldest}`],
  ];
}
