/**
 * Refuses operations that are newer than the cluster version, before they reach a log or a peer that may run an older
 * binary.
 */
import type { Command, GroupReply, Query } from '@kvorum/common';
import type { Feature } from '@kvorum/common/internal';
import { definitionOf, SINCE } from '@kvorum/common/internal';
import { refusal } from '../messages/replies.ts';

export const RESTORE_MARKER: Feature = { clusterVersion: SINCE.restoreMarker, displayName: 'a resumable restore' };
export const TOKENS: Feature = { clusterVersion: SINCE.tokens, displayName: 'token management' };
export const TOKEN_BACKUP: Feature = {
  clusterVersion: SINCE.tokenBackup,
  displayName: 'a backup or restore of tokens',
};
export const CLUSTER_SNAPSHOT: Feature = {
  clusterVersion: SINCE.clusterSnapshots,
  displayName: 'a snapshot of the cluster',
};
export const LONG_NAMES: Feature = {
  clusterVersion: SINCE.longNames,
  displayName: 'a key of this length in a Redis database other than 0',
};
export const WATCH: Feature = { clusterVersion: SINCE.watch, displayName: 'watch' };

/** Returns the refusal of a feature that the cluster does not support yet. */
export function gate(feature: Feature, clusterVersion: number): GroupReply | undefined {
  if (feature.clusterVersion <= clusterVersion) return undefined;
  const remedy = 'upgrade every member, then run "kvorum cluster finalize"';
  return refusal('unsupported-version', `${needs(feature)}, and the cluster has ${clusterVersion}; ${remedy}`);
}

export function gateOperation(operation: Command | Query, clusterVersion: number): GroupReply | undefined {
  const definition = definitionOf(operation.type);
  const option = definition.newerOption?.(operation);
  if (option === undefined || option.clusterVersion <= clusterVersion) return gate(definition, clusterVersion);
  if (option.isNegotiated !== true) return gate(option, clusterVersion);
  // The client has seen the option's version, so this node lags, and the client should retry.
  return refusal('unavailable', `${needs(option)}, which this node has not seen yet`);
}

function needs({ displayName, clusterVersion }: Feature): string {
  return `${displayName} needs cluster version ${clusterVersion}`;
}
