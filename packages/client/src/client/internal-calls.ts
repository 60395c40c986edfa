/** The calls of a client that only Kvorum's own packages make. */
import type { GroupId, KvorumError } from '@kvorum/common';
import type { BackupRecordUpdate } from '../backup/backup-record.ts';
import { updateBackupRecord } from '../backup/backup-record.ts';
import type { ClientContext } from '../calls/context.ts';
import type { NodeScrub, ScrubRequest } from '../cluster/scrub.ts';
import { scrub } from '../cluster/scrub.ts';
import type { ClientsRequest, NodeClients } from '../cluster/status/survey-clients.ts';
import { surveyClients } from '../cluster/status/survey-clients.ts';
import type { SavedMarks } from '../core/backup-blocks.ts';
import type { Seen } from '../core/index.ts';
import { catchUp } from '../keys/reads/catch-up.ts';
import { scanWhole } from '../attachments/whole-scan.ts';
import { clusterContext, setMarks } from './administration.ts';
import type { CallOptions, Client, RangeOptions, ScanResult } from './client.ts';
import type { NetworkClient } from './network-client.ts';

/**
 * Resolves once `client`, a result of `createClientOver`, has seen at least as much of `groups` as the session `after`
 * has.
 *
 * @internal
 */
export function catchUpWith(
  client: Client,
  after: Seen,
  groups: readonly GroupId[],
  options: CallOptions,
): Promise<void> {
  return catchUp((client as NetworkClient).context(), after, groups, options);
}

/** @internal */
export function accessTokenOf(client: Client): string | undefined {
  return (client as NetworkClient).accessToken();
}

/** Like `scan`, with the hidden keys that an export needs. */
export function scanWholeOf(client: Client, options: RangeOptions): AsyncIterableIterator<ScanResult> {
  const context = wholeClusterOf(client);
  return context.calls.iterate('scan', options.prefix ?? options.from, scanWhole(context, options));
}

/** Lists or disconnects the clients of the cluster's nodes. */
export async function clientsOf(client: Client, request: ClientsRequest, options: CallOptions): Promise<NodeClients[]> {
  return surveyClients(await clusterContext(wholeClusterOf(client), options), request);
}

/** Makes the cluster's nodes verify their files. */
export async function scrubNodesOf(client: Client, request: ScrubRequest, options: CallOptions): Promise<NodeScrub[]> {
  return scrub(await clusterContext(wholeClusterOf(client), options), request);
}

/** Updates the cluster's backup record. Resolves with the error if that fails. */
export function recordBackup(client: Client, update: BackupRecordUpdate): Promise<KvorumError | undefined> {
  return updateBackupRecord(wholeClusterOf(client), update);
}

/** Registers an index of a backup, and marks its unsettled records again. */
export function restoreMarksOf(client: Client, marks: SavedMarks, options: CallOptions): Promise<void> {
  return setMarks(wholeClusterOf(client), marks, options);
}

function wholeClusterOf(client: Client): ClientContext {
  return (client as NetworkClient).wholeCluster();
}
