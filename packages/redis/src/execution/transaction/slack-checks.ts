/** The checks with which a commit asks for the slack of a full quota. Stateless. */
import { SLACK_ID_START } from '@kvorum/common/internal';
import type { LayoutSummary } from '../../data/draft-host.ts';
import { headKeyOf } from '../../data/pages.ts';
import { newIdBeside, partitionOf } from '../../data/placement.ts';
import { toBytes } from '../../resp/reply.ts';
import type { Done } from '../run-batch.ts';

/**
 * Returns the keys that the commit must expect to be absent. Each of its partitions gets one, because each leader
 * judges its own share.
 */
export function slackKeysOf({ mayUseSlack, used, changes }: Done, layout: LayoutSummary): string[] {
  if (!mayUseSlack) return [];
  const keys = used.concat(changes.map(({ key }) => key));
  const keyByPartition = new Map(keys.map((key) => [partitionOf(toBytes(key), layout), key]));
  return Array.from(keyByPartition.values(), (key) => headKeyOf(newIdBeside(key, layout, SLACK_ID_START)));
}
