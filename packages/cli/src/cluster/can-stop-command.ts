/**
 * `kvorum cluster can-stop`: prints whether a node or a host can be stopped, and answers by its exit status too.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { StopVerdict } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { nodeName } from '@kvorum/common';
import { canonicalHost, Topology } from '@kvorum/common/internal';
import { exitStatus } from '../process/exit-status.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import type { ClusterCommandContext } from './run-command.ts';

const RETRY_MS = 500;

export async function runCanStop(context: ClusterCommandContext, node: string, wait: boolean): Promise<Report> {
  const { client, output, signal } = context;
  const verdict = wait ? await awaitVerdict(context, node) : await client.cluster.canStop(node, { signal });
  const name = verdict.nodes.map(nodeName).join(' and ') || `the spare ${node}`;
  const onHost = new Topology(client.layout?.nodes ?? []).nodesOn(canonicalHost(node));
  if (onHost.some((id) => !verdict.nodes.includes(id)))
    output.notice(`"${node}" was taken as a node's name; to check the host of that name, write "${node}."`);
  const json = { command: 'can-stop', ...verdict };
  if (verdict.canStop) return { json, lines: [ok(output, `every group keeps a caught-up majority without ${name}`)] };
  const refusal = `${output.paintData('red', 'NO')} some groups have no caught-up majority without ${name}`;
  return { json, lines: [refusal, ...blockerLines(verdict).map((line) => `  ${line}`)], status: exitStatus.mismatch };
}

/** Also outlasts a time in which no server answers, because the server that was named may be restarting. */
async function awaitVerdict({ client, output, signal }: ClusterCommandContext, node: string): Promise<StopVerdict> {
  for (let shown = ''; ; await delay(RETRY_MS)) {
    let reason: string;
    try {
      const verdict = await client.cluster.canStop(node, { signal });
      if (verdict.canStop) return verdict;
      reason = blockerLines(verdict).join('; ');
    } catch (error) {
      if (!(error instanceof KvorumError) || (error.code !== 'unavailable' && error.code !== 'timeout')) throw error;
      reason = error.detail;
    }
    if (reason !== shown) output.notice(`waiting: ${reason}`);
    shown = reason;
  }
}

function blockerLines({ blockers }: StopVerdict): string[] {
  return blockers.map(
    ({ groups, reason }) => `${groups.length === 1 ? 'group' : 'groups'} ${groups.join(' ')}: ${reason}`,
  );
}
