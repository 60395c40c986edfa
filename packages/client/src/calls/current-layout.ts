/**
 * Checks what the cluster's version and protocol support. Invariant: no call is refused merely because the cached
 * layout is stale.
 */
import type { Layout } from '@kvorum/common';
import { clusterVersionOf, hasLeader, KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import type { FeatureName } from '@kvorum/common/internal';
import { SINCE, supports } from '@kvorum/common/internal';
import { waiting } from '../core/steps/steps.ts';
import { checkSignal } from './options/arguments.ts';
import { toPromise } from './boundary/bridge.ts';
import type { ClientContext } from './context.ts';
import type { CallOptions } from './key-value.ts';

/** Returns the cached layout if it has the feature, and otherwise a refreshed one. */
export async function currentLayout(
  context: ClientContext,
  cached: Layout,
  options: CallOptions,
  feature: FeatureName,
): Promise<Layout> {
  return supports(cached, feature) ? cached : refreshLayout(context, cached, options, feature);
}

/**
 * Asks all nodes, until one has the feature or a majority has answered, because the first to answer may lack the latest
 * change.
 */
export async function refreshLayout(
  context: ClientContext,
  cached: Layout,
  options: CallOptions,
  feature?: FeatureName,
): Promise<Layout> {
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
        const hasFeature = feature !== undefined && supports(core.layout ?? cached, feature);
        if (hasFeature || answers > cached.nodes.length / 2 || left === 0) finish();
      });
    }
    return [];
  });
  await toPromise(refresh, checkSignal(options));
  return core.layout ?? cached;
}

/**
 * The current layout. Throws unless it has the cluster version, because an older node could not decode the feature's
 * requests.
 */
export async function requireFeature(
  context: ClientContext,
  feature: FeatureName,
  what: string,
  options: CallOptions,
): Promise<Layout> {
  const layout = await currentLayout(context, await layoutWithLog(context, what, options), options, feature);
  if (supports(layout, feature)) return layout;
  const cause = `${what} needs cluster version ${SINCE[feature]}, and the cluster has ${clusterVersionOf(layout)}`;
  throw new KvorumError('unsupported-version', `${cause}; upgrade every member, then run "kvorum cluster finalize"`);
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
