/**
 * How the node is, for those who start and stop it and send it traffic. Three questions with three answers:
 * /livez: would starting it again help? It says nothing of other nodes, since that never helps against a lost majority.
 * /readyz: should it be sent requests? A group without a leader does not make it unready: it says so better than a closed port.
 * /healthz: has every group of this node a leader?
 */

export interface Check {
  readonly name: string;
  /** What is wrong; undefined: nothing. */
  readonly trouble: string | undefined;
}

export interface ProbeAnswer {
  readonly status: 200 | 503;
  readonly body: Record<string, unknown>;
}

export interface Liveness {
  /** Since the event loop last turned. */
  readonly sinceTurnMs: number;
  /** Longer than any turn takes. */
  readonly turnMsMax: number;
  readonly storageFailure: string | undefined;
}

export function livenessChecks({ sinceTurnMs, turnMsMax, storageFailure }: Liveness): readonly Check[] {
  const stands = `the event loop has been blocked for ${(sinceTurnMs / 1000).toFixed(1)} s`;
  return [
    { name: 'loop', trouble: sinceTurnMs > turnMsMax ? stands : undefined },
    { name: 'storage', trouble: storageFailure && `storage has failed: ${storageFailure}` },
  ];
}

export interface Membership {
  /** Undefined until the data on disk has been read. */
  readonly state: 'forming' | 'spare' | 'member' | 'removed' | undefined;
  /** Why the node does not get into its cluster. */
  readonly joinProblem?: string | undefined;
}

export interface Readiness extends Membership {
  readonly stopping: boolean;
}

export function readinessChecks({ state, joinProblem, stopping }: Readiness): readonly Check[] {
  return [
    { name: 'log', trouble: state === undefined ? 'the log has not been read yet' : undefined },
    { name: 'member', trouble: troubleOfState({ state, joinProblem }) },
    { name: 'serving', trouble: stopping ? 'the server is shutting down' : undefined },
  ];
}

function troubleOfState({ state, joinProblem }: Membership): string | undefined {
  switch (state) {
    case undefined:
      return 'the server is just starting';
    case 'forming':
      return joinProblem ?? 'the cluster is still waiting for nodes to join';
    case 'removed':
      return 'the node has been removed from the cluster, and can be stopped';
    case 'spare':
      return 'the cluster does not include this node, which is a spare; "kvorum cluster add" makes it a member';
    case 'member':
      return undefined;
  }
}

export interface GroupLeader {
  readonly group: number;
  /** 0: none is known. */
  readonly leader: number;
  readonly learner?: boolean;
}

export function healthChecks(healthy: boolean, groups: readonly GroupLeader[], node?: Membership): readonly Check[] {
  if (node?.state === 'removed') return [{ name: 'leaders', trouble: troubleOfState(node) }];
  const leaderless = groups.filter(({ leader }) => leader === 0).map(({ group }) => group);
  const named = `no leader in group${leaderless.length === 1 ? '' : 's'} ${leaderless.join(', ')}`;
  const isLearner = groups.some(({ learner }) => learner === true);
  const other = isLearner
    ? 'the node is recovering lost state from its peers'
    : 'the node is not a member of a cluster yet';
  const trouble = [leaderless.length === 0 ? other : named, node?.joinProblem ?? []].flat().join('; ');
  return [{ name: 'leaders', trouble: healthy ? undefined : trouble }];
}

/** `name` is what a node for which all is well is called: live, ready, healthy. */
export function answerProbe(name: string, checks: readonly Check[], verbose: boolean): ProbeAnswer {
  const troubles = checks.flatMap(({ trouble }) => trouble ?? []);
  const well = troubles.length === 0;
  const body = {
    [name]: well,
    ...(well ? {} : { reason: troubles.join('; ') }),
    ...(verbose
      ? {
          checks: checks.map((check) => ({ name: check.name, ok: check.trouble === undefined, reason: check.trouble })),
        }
      : {}),
  };
  return { status: well ? 200 : 503, body };
}
