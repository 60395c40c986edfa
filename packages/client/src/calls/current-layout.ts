/** Refreshes the cached layout, and checks what the cluster's protocol supports. Stateless. */
import type { Layout } from '@kvorum/common';
import { hasLeader, KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import { waiting } from '../core/steps/steps.ts';
import { checkSignal } from './options/arguments.ts';
import { toPromise } from './boundary/bridge.ts';
import type { ClientContext } from './context.ts';
import type { CallOptions } from './key-value.ts';

/** Asks all nodes until a majority has answered, because the first to answer may lack the latest change. */
export async function refreshLayout(context: ClientContext, cached: Layout, options: CallOptions): Promise<Layout> {
  const { core } = context;
  const timeoutMs = context.timeoutOf(options);
  const refresh = waiting<void>((finish) => {
    let left = cached.nodes.length;
    let answers = 0;
    for (const { address } of cached.nodes) {
      core.ask(address, { type: 'layout' }, Math.min(timeoutMs, core.patienceMs(address)), (reply) => {
        left -= 1;
        if (!(reply instanceof KvorumError)) {
          answers += 1;
          core.adoptLayout(address, reply);
        }
        if (answers > cached.nodes.length / 2 || left === 0) finish();
      });
    }
    return [];
  });
  await toPromise(refresh, checkSignal(options));
  return core.layout ?? cached;
}

/** Returns the cached layout. Throws unless every group has a log, which `what` needs. */
export async function layoutWithLog(context: ClientContext, what: string, options: CallOptions): Promise<Layout> {
  const layout = context.core.layout ?? (await context.ready(options));
  requireLog(layout, what);
  return layout;
}

/**
 * Throws unless every group has a log, as the protocols with a leader do. Features that only read need this check,
 * because servers would not refuse them.
 */
export function requireLog({ groups }: Layout, feature: string): void {
  const register = groups.find(({ protocol }) => !hasLeader(protocol));
  if (register === undefined) return;
  const cause = `the cluster runs ${register.protocol}, which does not support ${feature}`;
  throw new KvorumError('unsupported', `${cause}; use a protocol with a log, such as ${METADATA_PROTOCOL}`);
}
