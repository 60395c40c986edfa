/** Refuses data that the cluster's version cannot hold. Stateless. */
import type { Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { FeatureName } from '@kvorum/common/internal';
import { SINCE, supports } from '@kvorum/common/internal';

export function requireFeature(layout: Layout, feature: FeatureName, what: string): void {
  if (supports(layout, feature)) return;
  const cause = `${what} needs cluster version ${SINCE[feature]}`;
  throw new KvorumError('unsupported-version', `${cause}; upgrade every member, then run "kvorum cluster finalize"`);
}
