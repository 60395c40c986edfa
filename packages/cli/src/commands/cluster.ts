/**
 * The commands that show the cluster: `where`, `status`, `nodes`, `groups`, `node` and `group`.
 */
import type { GroupStatus } from '@kvorum/client';
import { keyBytes } from '@kvorum/client';
import type { ClusterView, GroupView, NodeView } from '@kvorum/client/internal';
import { surveyCluster } from '@kvorum/client/internal';
import { groupOfKey, keyHash, METADATA_GROUP, nodeName } from '@kvorum/common';
import { nodeNames } from '@kvorum/common/internal';
import { LOW_DISK, reportForming, reportStatus } from '../cluster/status-report.ts';
import { keyArgument, sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { defineCommand, layoutOf } from '../command.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import type { Paint } from '../text/style.ts';
import { alignColumns, titled } from '../text/table.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

const where = defineCommand({
  name: 'where',
  section: sections.cluster,
  summary: 'show the group and the nodes that hold a key',
  arguments: [keyArgument],
  example: 'where city',
  inNamespace: 'unconfined',
  parse: (_given, key) => ({ located: key.bytes }),
  async run({ located }, context) {
    const key = keyBytes(located);
    const stored = keyBytes(Buffer.concat([context.namespace, key]));
    const layout = await layoutOf(context);
    const group = groupOfKey(layout, stored);
    const hash = hexHash(keyHash(layout, stored));
    const { nodes, groups } = await surveyCluster(context.client, layout, context);
    const { members: ids = [], leader = 0 } = groups.find(({ id }) => id === group) ?? {};
    const members = ids.map((id) => ({ id, address: nodes.find((node) => node.id === id)?.address ?? '' }));
    return {
      key,
      json: { command: 'where', ...bytesToJson('key', key), hash, group, members, leader: leader || null },
      lines: alignColumns([
        ['key', showBytes(key)],
        ['hash', hash],
        ['group', String(group)],
        ['members', members.map(({ id, address }) => `${nodeName(id)} ${address}`).join(', ')],
        ['leader', leaderName(leader, context.output.paintData)],
      ]),
    };
  },
});

const status = defineCommand({
  name: 'status',
  section: sections.cluster,
  summary: 'show a summary of cluster health',
  example: 'status',
  inNamespace: 'unconfined',
  details: [
    '"txns" counts the attempts of transactions across partitions. An intent is such a transaction\'s lock on keys',
    'of one group, and lasts until its home group has decided the transaction.',
  ],
  run: async (_args, context) =>
    (await reportForming(context)) ?? reportStatus(await view(context), context.output.paintData),
});

const nodes = defineCommand({
  name: 'nodes',
  section: sections.cluster,
  summary: 'list nodes with their addresses, health and groups',
  example: 'nodes',
  inNamespace: 'unconfined',
  details: ['"suspected by" lists the peers that get no response from the node.'],
  async run(_args, context) {
    const { nodes } = await view(context);
    return {
      json: { command: 'nodes', nodes: nodes.map(nodeToJson) },
      lines: nodesTable(nodes, context.output.paintData),
    };
  },
});

const groups = defineCommand({
  name: 'groups',
  section: sections.cluster,
  summary: 'list groups with their key ranges, members, leaders and log positions',
  example: 'groups',
  inNamespace: 'unconfined',
  details: [
    'KEYS is the range of key hashes. A "!" marks members that do not answer. DECIDED and APPLIED are log',
    'positions, taken from the leader if it answers.',
  ],
  async run(_args, context) {
    const { groups } = await view(context);
    return {
      json: { command: 'groups', groups: groups.map(groupToJson) },
      lines: groupsTable(groups, context.output.paintData),
    };
  },
});

const node = defineCommand({
  name: 'node',
  section: sections.cluster,
  summary: 'show the full status of one node',
  arguments: [{ name: 'NODE', kind: 'node' }],
  example: 'node n1',
  inNamespace: 'unconfined',
  parse: (_given, word) => ({ id: identifier(word, /^n?(\d+)$/i, 'a node, like n1') }),
  async run({ id }, context) {
    const node = (await view(context)).nodes.find((candidate) => candidate.id === id);
    if (node === undefined) throw new UsageError(`there is no node ${nodeName(id)}; "nodes" lists them`);
    const json = { command: 'node', ...nodeToJson(node), status: node.status?.raw ?? null };
    return { json, lines: nodeLines(node, context.output.paintData) };
  },
});

const group = defineCommand({
  name: 'group',
  section: sections.cluster,
  summary: 'show one group as each of its members sees it',
  arguments: [{ name: 'GROUP', kind: 'group' }],
  example: 'group 3',
  inNamespace: 'unconfined',
  parse: (_given, word) => ({ id: identifier(word, /^(\d+)$/, 'the number of a group, like 3') }),
  async run({ id }, context) {
    const group = (await view(context)).groups.find((candidate) => candidate.id === id);
    if (group === undefined) throw new UsageError(`there is no group ${id}; "groups" lists them`);
    const reports = group.reports.map(({ node, status }) => ({ node, ...status }));
    return {
      json: { command: 'group', ...groupToJson(group), reports },
      lines: groupLines(group, context.output.paintData),
    };
  },
});

export const clusterCommands = [where, status, nodes, groups, node, group];

function identifier(word: Word, form: RegExp, what: string): number {
  const number = Number(form.exec(word.text)?.[1]);
  if (Number.isSafeInteger(number)) return number;
  throw new UsageError(`"${word.text}" is not ${what}`);
}

async function view(context: CommandContext): Promise<ClusterView> {
  return surveyCluster(context.client, await layoutOf(context), context);
}

function nodesTable(nodes: readonly NodeView[], paint: Paint): string[] {
  const rows = nodes.map((node) => [
    nodeName(node.id),
    node.address,
    numbers(node.leads),
    numbers(node.holds),
    nodeState(node, paint),
  ]);
  return titled(['NODE', 'ADDRESS', 'LEADS', 'HOLDS', 'STATE'], rows, paint);
}

function nodeState({ status, trouble, suspectedBy }: NodeView, paint: Paint): string {
  const state = status === undefined ? paint('red', `no answer: ${trouble ?? ''}`) : paint('green', 'up');
  const troubles = [
    ...(status?.diskStalled === true ? ['its disk is full or does not answer'] : []),
    ...(status?.diskLow === true ? [LOW_DISK] : []),
    ...(suspectedBy.length > 0 ? [`suspected by ${nodeNames(suspectedBy, ' ')}`] : []),
  ];
  return [state, ...troubles.map((each) => paint('yellow', each))].join(', ');
}

function groupsTable(groups: readonly GroupView[], paint: Paint): string[] {
  const rows = groups.map((group) => [
    String(group.id),
    keysOf(group),
    membersOf(group),
    leaderOf(group, paint),
    ...(group.reports.length === 0
      ? ['?', '?', '?']
      : [group.ballot, group.decidedIndex, group.appliedIndex].map(String)),
    paint(group.state === 'ok' ? 'green' : 'red', group.state),
  ]);
  const titles = ['GROUP', 'KEYS', 'MEMBERS', 'LEADER', 'BALLOT', 'DECIDED', 'APPLIED', 'STATE'];
  const note = groups.some((group) => group.silent.length > 0) ? ['! does not answer'] : [];
  return [...titled(titles, rows, paint), ...note];
}

function keysOf({ id, hashes }: GroupView): string {
  if (id === METADATA_GROUP || hashes === undefined) return 'the layout';
  return `${hexHash(hashes[0])}-${hexHash(hashes[1])}`;
}

function membersOf({ members, silent }: GroupView): string {
  return members.map((member) => `${nodeName(member)}${silent.includes(member) ? '!' : ''}`).join(' ');
}

function leaderOf({ isLed, leader, silent }: GroupView, paint: Paint): string {
  if (!isLed) return '-';
  return `${leaderName(leader, paint)}${silent.includes(leader) ? '!' : ''}`;
}

function nodeLines(node: NodeView, paint: Paint): string[] {
  const facts = [
    ['node', nodeName(node.id)],
    ['address', node.address],
    ['state', nodeState(node, paint)],
    ['leads', numbers(node.leads)],
    ['holds', numbers(node.holds)],
  ];
  const known = new Set(['node', 'address', 'state', 'groups', 'nodes']);
  for (const [name, value] of Object.entries(node.status?.raw ?? {})) {
    if (known.has(name)) continue;
    if (typeof value === 'string' || typeof value === 'number') facts.push([name, String(value)]);
  }
  const rows = (node.status?.groups ?? []).map((group) => [
    String(group.group),
    roleOf(group),
    leaderName(group.leader, paint),
    String(group.ballot),
    String(group.decidedIndex),
    String(group.appliedIndex),
  ]);
  const lines = alignColumns(facts);
  if (rows.length === 0) return lines;
  return [...lines, '', ...titled(['GROUP', 'ROLE', 'LEADER', 'BALLOT', 'DECIDED', 'APPLIED'], rows, paint)];
}

function roleOf({ leading, learner }: GroupStatus): string {
  if (learner === true) return 'learner';
  return leading ? 'leader' : 'follower';
}

function groupLines(group: GroupView, paint: Paint): string[] {
  const facts = alignColumns([
    ['group', String(group.id)],
    ['keys', keysOf(group)],
    ['protocol', group.protocol],
    ['members', nodeNames(group.members, ' ')],
    ['leader', leaderOf(group, paint)],
    ['state', paint(group.state === 'ok' ? 'green' : 'red', group.state)],
  ]);
  const rows = group.members.map((member) => {
    const status = group.reports.find((report) => report.node === member)?.status;
    if (status === undefined) return [nodeName(member), paint('red', 'no answer')];
    const { leading, leader, ballot, decidedIndex, appliedIndex } = status;
    const follows = leader === 0 ? 'none' : nodeName(leader);
    return [
      nodeName(member),
      ...(group.isLed ? [roleOf(status), follows] : [leading ? 'serves' : 'waits', '-']),
      ...[ballot, decidedIndex, appliedIndex].map(String),
    ];
  });
  return [...facts, '', ...titled(['NODE', 'ROLE', 'LEADER', 'BALLOT', 'DECIDED', 'APPLIED'], rows, paint)];
}

function leaderName(leader: number, paint: Paint): string {
  return leader === 0 ? paint('red', 'none') : nodeName(leader);
}

/** "0 1 5-8 12" */
function numbers(ids: readonly number[]): string {
  if (ids.length === 0) return '-';
  const runs: string[] = [];
  for (let from = 0; from < ids.length;) {
    let to = from;
    while (to + 1 < ids.length && ids[to + 1] === (ids[to] as number) + 1) to += 1;
    runs.push(to > from + 1 ? `${ids[from]}-${ids[to]}` : ids.slice(from, to + 1).join(' '));
    from = to + 1;
  }
  return runs.join(' ');
}

function hexHash(hash: number): string {
  return hash.toString(16).padStart(8, '0');
}

function nodeToJson(node: NodeView): Record<string, unknown> {
  const { id, address, trouble, suspectedBy, leads, holds } = node;
  return { id, name: nodeName(id), address, answers: node.status !== undefined, trouble, suspectedBy, leads, holds };
}

function groupToJson(group: GroupView): Record<string, unknown> {
  const { id, hashes, members, silent, state, ballot, decidedIndex, appliedIndex } = group;
  return {
    id,
    hashes: hashes ? hashes.map(hexHash) : null,
    members,
    silent,
    leader: group.leader === 0 ? null : group.leader,
    state,
    ballot,
    decidedIndex,
    appliedIndex,
  };
}
