/**
 * `kvorum cluster can-stop`: prints whether a node can be stopped, and answers by its exit status too.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { StopVerdict } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { nodeName } from '@kvorum/common';
import { exitStatus } from '../exit-status.ts';
import type { ClusterCommandContext } from './change-commands.ts';

const RETRY_MS = 500;

export async function runCanStop(context: ClusterCommandContext, node: string, wait: boolean): Promise<number> {
  const { client, output, json, signal } = context;
  const verdict = wait ? await awaitVerdict(context, node) : await client.cluster.canStop(node, { signal });
  const name = verdict.nodes.map(nodeName).join(' and ') || `the spare ${node}`;
  if (json) output.printJson({ command: 'can-stop', ...verdict });
  else if (verdict.canStop)
    output.printLine(`${output.paintData('green', 'OK')} every group keeps a caught-up majority without ${name}`);
  else {
    output.printLine(`${output.paintData('red', 'NO')} some groups have no caught-up majority without ${name}`);
    for (const line of blockerLines(verdict)) output.printLine(`  ${line}`);
  }
  return verdict.canStop ? exitStatus.done : exitStatus.mismatch;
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
