/**
 * Waits until the nodes have erased the values of a purge from their files. It polls the status of every member.
 * Stateless.
 */
import { performance } from 'node:perf_hooks';
import type { GroupId, Layout, NodeLayout, Version } from '@kvorum/common';
import { formatAddress, hostsOf, KvorumError, METADATA_GROUP } from '@kvorum/common';
import type { ErasureStatus } from '@kvorum/common/internal';
import { fieldsOf, lineageOf, scrubStatusOf } from '@kvorum/common/internal';
import { withOutcome } from '../core/steps/errors.ts';
import { AGAIN } from '../core/steps/retry.ts';
import { retryAsync } from '../calls/boundary/bridge.ts';
import type { PurgeHolder, PurgeOptions } from './purge.ts';
import type { ClusterContext, Survey } from '../cluster/status/survey.ts';
import { survey } from '../cluster/status/survey.ts';

const POLLS = { pauseMsMin: 64, pauseMsMax: 500 };
/** How long to wait without progress: enough for a scan to close its cluster snapshot, or for a node to restart. */
const PATIENCE_MS = 3000;

/**
 * Waits for the erasure of a purge. `revisions` has each group's revision after the purge. Resolves with the holders
 * that waiting does not remove.
 */
export function awaitErasure(
  context: ClusterContext,
  revisions: ReadonlyMap<GroupId, Version>,
  onProgress: PurgeOptions['onProgress'],
): Promise<PurgeHolder[]> {
  let progressMs = performance.now();
  return retryAsync(POLLS, async () => {
    const latest = await survey(context).catch((cause: unknown) => {
      if (!(cause instanceof KvorumError)) throw cause;
      const message = 'stopped waiting; the values are purged, and the nodes go on erasing them';
      throw withOutcome(new KvorumError(cause.code, message, { cause }), 'unknown');
    });
    const holders = latest.layout.nodes.flatMap((node) => holdersOn(node, latest, revisions));
    if (holders.some(({ kind }) => kind === 'erasing')) progressMs = performance.now();
    if (holders.length === 0 || performance.now() - progressMs > PATIENCE_MS) return holders;
    onProgress?.(holders);
    return AGAIN;
  });
}

function holderOn({ id, address }: NodeLayout, kind: PurgeHolder['kind'], reason: string): PurgeHolder {
  return { node: id, address: formatAddress(address), kind, reason };
}

function holdersOn(
  node: NodeLayout,
  { layout, statuses }: Survey,
  revisions: ReadonlyMap<GroupId, Version>,
): PurgeHolder[] {
  const { id } = node;
  const holder = (kind: PurgeHolder['kind'], reason: string): PurgeHolder => holderOn(node, kind, reason);
  const status = statuses.get(id);
  if (status === undefined) return [holder('unreachable', 'it does not answer, and erases its files when it is back')];
  const erasure = fieldsOf<ErasureStatus>(status.raw['erasure']);
  const groups = listOf(erasure.groups).map(fieldsOf<ErasureStatus['groups'][number]>);
  const erased = new Map(groups.map(({ group, erasedThrough }) => [group, Number(erasedThrough)]));
  const hosted = layout.groups.filter(
    (group) => hostsOf(group).includes(id) || status.groups.some((each) => each.group === group.id),
  );
  const holders = [
    ...listOf(erasure.readers).map((name) =>
      holder('snapshot', `it keeps old files open for ${String(name)}; finish or close that`),
    ),
    ...listOf(erasure.setAside).map((name) =>
      holder('set-aside', `the folder ${String(name)} in its data directory holds older data; delete it`),
    ),
  ];
  const isBehind = hosted.some((group) => (erased.get(group.id) ?? 0) < purgedAt(layout, revisions, group.id));
  if (erasure.isBlocked === true || (!isBehind && erasure.hasFormerReplicas !== true)) return holders;
  if (erasure.lacksSpace === true && scrubStatusOf(status.raw['scrub']).damage.length > 0)
    return [holder('unreachable', 'it cannot read a damaged file, and erases its files when it rebuilds'), ...holders];
  if (erasure.lacksSpace === true || status.diskFull === true)
    return [holder('disk-full', 'it has too little disk space to erase its files, and retries; free some'), ...holders];
  if (status.diskStalled || status.raw['reachesQuorum'] === false)
    return [
      holder('unreachable', 'it cannot reach a quorum or its disk, and erases its files when it can'),
      ...holders,
    ];
  return [holder('erasing', 'it is erasing its files'), ...holders];
}

/** The revision of a group after the purge. A group that was split off since has the purge from its ancestor. */
function purgedAt(layout: Layout, revisions: ReadonlyMap<GroupId, Version>, group: GroupId): Version {
  if (group === METADATA_GROUP) return 0;
  const lineage = lineageOf(layout, group).map((ancestor) => revisions.get(ancestor));
  return lineage.findLast((revision) => revision !== undefined) ?? 0;
}

function listOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}
