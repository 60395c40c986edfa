/**
 * `kvorum cluster scrub`: makes nodes verify their files, prints the results, and answers by its exit status too.
 */
import type { NodeScrub } from '@kvorum/client/internal';
import { scrubNodesOf } from '@kvorum/client/internal';
import { pluralize, showSize } from '@kvorum/common/internal';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { exitStatus } from '../process/exit-status.ts';
import { titled } from '../text/table.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { ClusterCommandContext } from './run-command.ts';

const PROGRESS_INTERVAL_MS = 10_000;

export async function runScrub(
  context: ClusterCommandContext,
  names: readonly string[],
  wait: boolean,
): Promise<Report> {
  const { client, output, signal } = context;
  const nodes = await scrubNodesOf(client, { nodes: names, wait, onProgress: progressNotices(context) }, { signal });
  const rows = nodes.map((each) => [each.node, each.address, resultOf(each)].map(escapeControls));
  const table = titled(['NODE', 'ADDRESS', 'RESULT'], rows, output.paintData);
  const json = { command: 'scrub', nodes };
  const failure = (text: string, culprits: readonly NodeScrub[], status: number): Report => {
    const line = output.paintData('red', `${text} ${culprits.map(({ node }) => node).join(', ')}`);
    return { json, lines: [...table, line], status };
  };
  const damaged = nodes.filter(({ state }) => state === 'damaged');
  if (damaged.length > 0) return failure('files are damaged on', damaged, exitStatus.mismatch);
  const unchecked = nodes.filter(({ state }) => state !== 'clean' && state !== 'started');
  if (unchecked.length > 0) return failure('the files were not checked on', unchecked, exitStatus.unreachable);
  const count = pluralize(nodes.length, 'node');
  const summary = wait ? `no damage on ${count}` : `started on ${count}; "kvorum cluster status" reports any damage`;
  return { json, lines: [...table, ok(output, summary)] };
}

function resultOf({ state, detail = '', readBytes = 0 }: NodeScrub): string {
  switch (state) {
    case 'clean':
      return `clean, ${showSize(readBytes)} read`;
    case 'started':
      return state;
    case 'damaged':
    case 'unfinished':
      return `${state}: ${detail}`;
    case 'no-answer':
      return 'does not answer';
  }
}

function progressNotices({ output }: ClusterCommandContext): (node: string, readBytes: number) => void {
  const texts = new Map<string, string>();
  let shownMs = performance.now();
  return (node, readBytes) => {
    texts.set(node, `${showSize(readBytes)} on ${node}`);
    if (performance.now() - shownMs < PROGRESS_INTERVAL_MS) return;
    shownMs = performance.now();
    output.notice(`read so far: ${[...texts.values()].join(', ')}`);
  };
}
