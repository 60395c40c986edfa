/**
 * The commands that change a cluster: print the plan, ask for confirmation, start the change, and show its progress.
 *
 * Invariants: nothing changes without confirmation; with --json, standard output gets exactly one object.
 */
import type { ChangeOptions, ChangePlan, ChangeProgress, ChangeRequest, Client } from '@kvorum/client';
import { KvorumError, nodeName } from '@kvorum/common';
import { pluralize } from '@kvorum/common/internal';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { withSpinner } from '../output/spinner.ts';
import { isCapable } from '../text/style.ts';
import { leadersWords, planLines, progressLine, recoveryLines } from './change-text.ts';
import { confirmChange, confirmRecovery } from './confirm.ts';
import type { ClusterCommandContext } from './run-command.ts';

export interface ChangeFlags {
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly confirm?: string;
}

/** Without a terminal, each update of the progress is a line, and lines come at most this often. */
const PROGRESS_LINE_MS = 1000;
const SPLIT_CANCELLED = 'the split is cancelled; the partitions are as before';
export const DRY_RUN = 'Dry run: nothing was changed.';

export async function runChange(
  context: ClusterCommandContext,
  request: ChangeRequest,
  { yes = false, dryRun = false }: ChangeFlags,
): Promise<Report> {
  const { client, signal } = context;
  const command = ['replication', 'partitions', 'leaders'].includes(request.type)
    ? `set ${request.type}`
    : request.type;
  const plan = await client.cluster.plan(request, { signal });
  const json = { command, dryRun, ...plan };
  const isMoving = plan.moves.length > 0 || plan.nodes.some(({ action }) => action === 'remove');
  const plannedCount = client.layout?.goal?.partitions;
  const isSplitting = plannedCount !== undefined;
  const hasWork = plan.changed || ((isMoving || isSplitting) && request.type !== 'leaders');
  if (!hasWork) return { json, lines: [`Nothing to do: ${nothingToDo(request, plan)}.`] };

  showPlan(context, planLines(request, plan, plannedCount), plan.changed && !yes && !dryRun);
  if (dryRun) return { json, lines: [DRY_RUN] };
  if (!plan.changed) context.output.notice('Nothing new to start; waiting for the change in progress.');
  else if (!yes) await confirmChange(context);
  let blockedBy: string | undefined;
  const accepted = await withProgress(context, plan.moves.length, (options) => {
    const onProgress = (progress: ChangeProgress): void => {
      ({ blockedBy } = progress);
      options.onProgress?.(progress);
    };
    return client.cluster.change(request, { ...options, onProgress });
  });
  const rest = request.type === 'cancel' ? afterCancel(client, blockedBy) : '';
  const outcome =
    request.type === 'cancel' && isSplitting
      ? splitCancelled(context, plannedCount)
      : summary(context, request, accepted);
  return {
    json: { command, dryRun, ...accepted, blockedBy },
    lines: [outcome + rest],
    hasWritten: true,
  };
}

/** Throws if the split has ended since the plan was made, for example while the operator read it. */
function splitCancelled({ client, output }: ClusterCommandContext, plannedCount: number): string {
  const count = partitionsOf(client);
  if (count < plannedCount) return ok(output, SPLIT_CANCELLED);
  throw new KvorumError(
    'cancelled',
    `the split had already ended, so the cluster has ${count} partitions; run "kvorum cluster rebalance" to finish spreading them over the nodes`,
  );
}

function partitionsOf({ layout }: Client): number {
  return (layout?.groups.length ?? 1) - 1;
}

function afterCancel({ layout }: Client, blockedBy: string | undefined): string {
  if (layout?.goal === undefined)
    return blockedBy === undefined ? '' : `\nSome cancelled moves cannot end yet: ${blockedBy}.`;
  return layout.nodes.some(({ leaving }) => leaving === 'dead')
    ? '\nSelf-healing has started again, because a node is still dead; "--dead-after off" disables it.'
    : '\nAnother change has started since; "kvorum cluster status" shows it.';
}

export async function runRecover(context: ClusterCommandContext, flags: ChangeFlags): Promise<Report> {
  const { client, signal } = context;
  const { dryRun = false, confirm } = flags;
  const plan = await client.cluster.planRecovery({ signal });
  const json = { command: 'recover', dryRun, ...plan };
  showPlan(context, recoveryLines(plan), confirm === undefined && !dryRun);
  if (dryRun) return { json, lines: [DRY_RUN] };
  await confirmRecovery(context, plan.clusterId, confirm);
  await withProgress(context, 0, (options) => client.cluster.recover(plan, options));
  const before = Math.max(...plan.groups.map(({ from }) => from.length));
  const now = Math.min(...(client.layout?.groups ?? []).map(({ members }) => members.length));
  const advice = `; the replication factor is now ${now}, so add nodes and run "kvorum cluster set replication ${before}"`;
  const recovered = `recovered ${pluralize(plan.groups.length, 'group')}${now < before ? advice : ''}`;
  return { json, lines: [ok(context.output, recovered)], hasWritten: true };
}

/** With --json the plan is part of the result, and is shown beforehand only if a question about it follows. */
export function showPlan({ output, isJson }: ClusterCommandContext, lines: readonly string[], willAsk: boolean): void {
  for (const line of lines) {
    if (!isJson) output.printLine(line);
    else if (willAsk) output.notice(line);
  }
}

async function withProgress<T>(
  { output, signal }: ClusterCommandContext,
  plannedMoves: number,
  run: (options: ChangeOptions) => Promise<T>,
): Promise<T> {
  await output.flushed();
  const hasSpinner = isCapable(output.notices, output.env) && output.env['CI'] === undefined;
  let total = plannedMoves;
  let last = { line: '', atMs: -Infinity };
  return withSpinner(output, 'starting ...', (tell) => {
    const onProgress = (progress: ChangeProgress): void => {
      total = Math.max(total, progress.moves.length);
      const line = progressLine(progress, total);
      if (hasSpinner) return tell(`${line} (Ctrl-C detaches)`);
      const isDue = !progress.inProgress || performance.now() - last.atMs >= PROGRESS_LINE_MS;
      // The moves of a cancelled change are not progress, but their blocker is news.
      const isWorthALine = progress.failure === undefined ? isDue : progress.blockedBy !== undefined;
      if (!isWorthALine || line === last.line) return;
      last = { line, atMs: performance.now() };
      output.notice(line);
    };
    return run({ signal, onProgress });
  });
}

/** A rebalance moves no replicas to a node that is down, so its result names such nodes. */
function balanced(nodes: ChangePlan['nodes']): string {
  const down = nodes
    .filter((node) => node.down && node.action === 'keep' && node.replicas.after <= node.replicas.before)
    .map(({ id }) => nodeName(id));
  if (down.length === 0) return 'the cluster is balanced';
  return `the cluster is balanced among the nodes that are up; start ${down.join(', ')} and repeat the command`;
}

function nothingToDo(request: ChangeRequest, { nodes }: ChangePlan): string {
  switch (request.type) {
    case 'add':
      return `the cluster already includes ${request.addresses.join(', ')}`;
    case 'drain':
      return `the cluster no longer includes ${request.nodes.join(', ')}`;
    case 'rebalance':
      return balanced(nodes);
    case 'replication':
      return `the replication factor is already ${request.factor}`;
    case 'partitions':
      return `the cluster already has ${pluralize(request.count, 'partition')}`;
    case 'leaders':
      return `the leaders are already set to ${leadersWords(request)}`;
    case 'cancel':
      return 'no change is in progress';
  }
}

function summary(context: ClusterCommandContext, request: ChangeRequest, { nodes }: ChangePlan): string {
  const named = (wanted: string): string =>
    nodes.flatMap(({ id, address, action }) => (action === wanted ? `${nodeName(id)} (${address})` : [])).join(', ');
  const outcomes = {
    add: `added ${named('add') || (request.type === 'add' ? request.addresses.join(', ') : '')}`,
    drain: `removed ${named('remove') || 'the nodes'}; a removed node can be stopped`,
    rebalance: balanced(nodes),
    replication: `the replication factor is ${context.client.layout?.groups[0]?.members.length}`,
    partitions: `the cluster has ${pluralize(partitionsOf(context.client), 'partition')}`,
    leaders: `the leaders are set to ${request.type === 'leaders' ? leadersWords(request) : ''}`,
    cancel: 'the change is cancelled; completed moves stay',
  };
  return ok(context.output, outcomes[request.type]);
}
