/**
 * Results for people. What scripts may rely on: the lines of get, put, cas and delete, see the examples of the help.
 */
import type { GroupStatus } from '@kvorum/client';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { tokenCounts, tokenNotices } from './access/token-report.ts';
import { counted } from './cluster/change-text.ts';
import { LOW_DISK } from './cluster/disk-warnings.ts';
import type { ClusterView, GroupView, NodeView } from './cluster-view.ts';
import { countLed, groupTroubles } from './cluster-view.ts';
import { hexHash } from './json-printer.ts';
import type { Output } from './output.ts';
import type { Printer, ShownError } from './printer.ts';
import type { ListedKey, Listing, Result, Timing } from './result.ts';
import { restoreRows, viewRestore } from './restore-view.ts';
import { showBytes } from './show-bytes.ts';
import type { Paint } from './style.ts';
import { alignColumns } from './table.ts';
import { escapeControls } from './terminal-text.ts';
import { versionRows } from './version-view.ts';

export class HumanPrinter implements Printer {
  readonly #output: Output;

  constructor(output: Output) {
    this.#output = output;
  }

  result(result: Result, timing: Timing | undefined): void {
    this.#show(result);
    if (timing !== undefined) this.#output.notice(this.#output.paintNotice('dim', describeTiming(timing)));
  }

  listed(_command: Listing['command'], { key, value }: ListedKey): void {
    this.#output.printLine(value === undefined ? showBytes(key) : `${showBytes(key)}\t${showBytes(value)}`);
  }

  error({ code, message, hint, line }: ShownError): void {
    const place = line === undefined ? '' : `line ${line}: `;
    const text = code === 'usage' ? message : escapeControls(message);
    this.#output.notice(this.#output.paintNotice('red', `${place}${text}`));
    if (hint !== undefined) this.#output.notice(hint);
  }

  #show(result: Result): void {
    const output = this.#output;
    const paint = output.paintData;
    switch (result.type) {
      case 'report':
        for (const line of result.lines ?? []) output.printLine(line);
        for (const line of result.notices ?? []) output.notice(line);
        return;
      case 'value':
        if (result.found === undefined) output.notice('not found');
        else if (result.raw) output.writeData(result.found.value);
        else output.printLine(showBytes(result.found.value));
        return;
      case 'written':
        output.printLine(`${paint('green', 'OK')} version ${result.version}`);
        return;
      case 'mismatch': {
        const { value, version } = result;
        const has = value === undefined ? 'the key is absent' : `value ${showBytes(value)} version ${version}`;
        output.notice(`${output.paintNotice('yellow', 'MISMATCH')} ${has}`);
        return;
      }
      case 'deleted':
        if (result.existed) output.printLine(paint('green', 'OK'));
        else output.notice('not found');
        return;
      case 'saved': {
        const place = result.file === '-' ? 'on standard output' : `in ${result.file}`;
        output.printLine(
          `${paint('green', 'OK')} ${counted(result.keys, 'key')}${tokenCounts(result.tokens)}, ${result.bytes} bytes ${place}`,
        );
        for (const line of tokenNotices(result.tokens)) output.notice(line);
        return;
      }
      case 'restored':
        output.printLine(`${paint('green', 'OK')} ${counted(result.keys, 'key')}${tokenCounts(result.tokens)}`);
        for (const line of tokenNotices(result.tokens)) output.notice(line);
        return;
      case 'counted':
        output.printLine(String(result.count));
        return;
      case 'token':
        output.printLine(result.token);
        return;
      case 'added':
        output.printLine(result.value.toString());
        return;
      default:
        for (const line of linesOf(result, paint)) output.printLine(line);
    }
  }
}

type ShownByLines = Exclude<
  Result,
  {
    readonly type:
      'report' | 'value' | 'written' | 'mismatch' | 'deleted' | 'added' | 'counted' | 'token' | 'saved' | 'restored';
  }
>;

function linesOf(result: ShownByLines, paint: Paint): string[] {
  switch (result.type) {
    case 'where':
      return alignColumns([
        ['key', showBytes(result.key)],
        ['hash', hexHash(result.hash)],
        ['group', String(result.group)],
        ['members', result.members.map(({ id, address }) => `${nodeName(id)} ${address}`).join(', ')],
        ['leader', result.leader === 0 ? paint('red', 'none') : nodeName(result.leader)],
      ]);
    case 'verified': {
      if (result.differing === 0)
        return [
          `${paint('green', 'OK')} ${counted(result.keys, 'key')} ${result.keys === 1 ? 'is' : 'are'} the same on all members`,
        ];
      const lines = result.differences.map(({ group, key, versions }) => {
        const has = [...versions].map(
          ([node, version]) => `${nodeName(node)} ${version === 0 ? 'nothing' : `version ${version}`}`,
        );
        return `${showBytes(key)}, group ${group}: ${has.join(', ')}`;
      });
      return [
        ...lines,
        paint(
          'red',
          `${result.differing} of ${counted(result.keys, 'key')} ${result.keys === 1 ? 'differs' : 'differ'}`,
        ),
      ];
    }
    case 'finalized':
      return [
        `${paint('green', 'OK')} the cluster version is ${result.changed ? 'now' : 'already'} ${result.clusterVersion}`,
      ];
    case 'level':
      return [result.level];
    case 'forming':
      return [
        `the cluster is being formed: ${result.present} of ${result.wanted} nodes have joined at ${result.address}`,
      ];
    case 'status':
      return statusLines(result.view, paint);
    case 'nodes':
      return nodesTable(result.nodes, paint);
    case 'groups':
      return groupsTable(result.groups, paint);
    case 'node':
      return nodeLines(result.node, paint);
    case 'group':
      return groupLines(result.group, paint);
  }
}

export function statusLines(
  { clusterId, epoch, versions, nodes, groups, warnings }: ClusterView,
  paint: Paint,
  moreRows: readonly string[][] = [],
): string[] {
  const up = nodes.filter((node) => node.status !== undefined).length;
  const led = countLed(groups);
  const restore = viewRestore(groups);
  const judge = (good: boolean, text: string): string => paint(good ? 'green' : 'red', text);
  const facts = alignColumns([
    ['cluster', clusterId],
    ['epoch', String(epoch)],
    ['protocol', groups.find(({ id }) => id !== METADATA_GROUP)?.protocol ?? ''],
    ['nodes', judge(up === nodes.length, `${up} of ${nodes.length} up`)],
    [
      'groups',
      judge(
        led === groups.length,
        `${led} of ${groups.length} ${groups.every(({ isLed }) => isLed) ? 'with a leader' : 'serve'}`,
      ),
    ],
    ...versionRows(versions),
    ...(restore === undefined ? [] : restoreRows(restore)),
    ...moreRows,
    ...warnings.map((warning) => ['warning', paint('yellow', warning)]),
  ]);
  return [...facts, ...groupTroubles(groups).map((trouble) => paint('red', trouble))];
}

function nodesTable(nodes: readonly NodeView[], paint: Paint): string[] {
  const rows = nodes.map((node) => [
    nodeName(node.id),
    node.address,
    numbers(node.leads),
    numbers(node.holds),
    nodeState(node, paint),
  ]);
  return alignColumns([header(['NODE', 'ADDRESS', 'LEADS', 'HOLDS', 'STATE'], paint), ...rows]);
}

function nodeState({ status, trouble, suspectedBy }: NodeView, paint: Paint): string {
  const state = status === undefined ? paint('red', `no answer: ${trouble ?? ''}`) : paint('green', 'up');
  const troubles = [
    ...(status?.diskStalled === true ? ['its disk is full or does not answer'] : []),
    ...(status?.diskLow === true ? [LOW_DISK] : []),
    ...(suspectedBy.length > 0 ? [`suspected by ${names(suspectedBy)}`] : []),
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
  return [...alignColumns([header(titles, paint), ...rows]), ...note];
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
  if (leader === 0) return paint('red', 'none');
  return `${nodeName(leader)}${silent.includes(leader) ? '!' : ''}`;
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
    group.leader === 0 ? paint('red', 'none') : nodeName(group.leader),
    String(group.ballot),
    String(group.decidedIndex),
    String(group.appliedIndex),
  ]);
  const lines = alignColumns(facts);
  if (rows.length === 0) return lines;
  const titles = header(['GROUP', 'ROLE', 'LEADER', 'BALLOT', 'DECIDED', 'APPLIED'], paint);
  return [...lines, '', ...alignColumns([titles, ...rows])];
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
    ['members', names(group.members)],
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
  return [
    ...facts,
    '',
    ...alignColumns([header(['NODE', 'ROLE', 'LEADER', 'BALLOT', 'DECIDED', 'APPLIED'], paint), ...rows]),
  ];
}

function describeTiming({ durationMs, served }: Timing): string {
  const duration = `${durationMs < 10 ? durationMs.toFixed(2) : Math.round(durationMs)} ms`;
  if (served === undefined) return duration;
  const { node, group, ballot, revision, level, ageMs } = served;
  const by = `${duration}, served by ${nodeName(node)} for group ${group}, ballot ${ballot}, revision ${revision}`;
  if (level === 'linearizable') return by;
  return ageMs === undefined ? `${by}, ${level}` : `${by}, ${level}, at most ${ageMs} ms stale`;
}

function header(titles: readonly string[], paint: Paint): string[] {
  return titles.map((title) => paint('bold', title));
}

function names(nodes: readonly number[]): string {
  return nodes.map(nodeName).join(' ');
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
