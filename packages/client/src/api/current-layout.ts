/** What the layout allows a transaction. Invariant: none is refused for the cluster version of a cached layout. */
import type { Layout } from '@kvorum/common';
import { clusterVersionOf, hasLeader, KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import { waiting } from '../core/procedures/steps.ts';
import { checkSignal } from './arguments.ts';
import { toPromise } from './bridge.ts';
import type { ClientContext } from './context.ts';
import type { CallOptions } from './key-value.ts';

/** Asks all nodes, and takes the first answer. Returns the cached layout if it is final, or if no node answers. */
export async function currentLayout(context: ClientContext, cached: Layout, options: CallOptions): Promise<Layout> {
  if (clusterVersionOf(cached) >= 3) return cached;
  const { core } = context;
  const timeoutMs = context.timeoutOf(options);
  const refresh = waiting<void>((finish) => {
    let left = cached.nodes.length;
    for (const { address } of cached.nodes) {
      core.ask(address, { type: 'layout' }, Math.min(timeoutMs, core.patienceMs(address)), (reply) => {
        left -= 1;
        if (!(reply instanceof KvorumError)) core.adoptLayout(address, reply);
        if (!(reply instanceof KvorumError) || left === 0) finish();
      });
    }
    return [];
  });
  await toPromise(refresh, checkSignal(options));
  return core.layout ?? cached;
}

/** For features that only read, which the servers would not refuse. The protocols with a leader have a log. */
export function requireLog({ groups }: Layout, feature: string): void {
  const register = groups.find(({ protocol }) => !hasLeader(protocol));
  if (register === undefined) return;
  const cause = `the cluster runs ${register.protocol}, which does not support ${feature}`;
  throw new KvorumError('unsupported', `${cause}; use a protocol with a log, such as ${METADATA_PROTOCOL}`);
}
