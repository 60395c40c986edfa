/**
 * The checks of the four probes. Pure functions.
 * /livez: would a restart help? It ignores the other nodes, because a restart never restores a lost majority.
 * /readyz: is the node a member that takes requests? It ignores the other nodes too.
 * /servingz: should a load balancer send requests here? The node is ready, and can get them to a quorum promptly.
 * /healthz: can the node stand in for another one? Each of its groups has a leader, and it is caught up.
 */
import type { GroupStatus, NodeStatus } from '@kvorum/common/internal';

export interface Check {
  readonly name: string;
  /** The reason for failure; undefined if the check passes. */
  readonly trouble: string | undefined;
}

export interface ProbeSources {
  liveness(): readonly Check[];
  readiness(): readonly Check[];
  serving(): readonly Check[];
  health(): readonly Check[];
}

export interface ProbeAnswer {
  readonly status: 200 | 503;
  readonly body: Record<string, unknown>;
}

export interface Liveness {
  /** The time since the last turn of the event loop. */
  readonly sinceTurnMs: number;
  /** The time after which the event loop counts as blocked. */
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

/** The state is undefined until the data on disk has been read. */
type Membership = Pick<NodeStatus, 'joinProblem'> & { readonly state: NodeStatus['state'] | undefined };

export interface Readiness extends Membership {
  readonly stopping: boolean;
}

export function readinessChecks({ state, joinProblem, stopping }: Readiness): readonly Check[] {
  return [
    { name: 'log', trouble: state === undefined ? 'the log has not been read yet' : undefined },
    { name: 'member', trouble: troubleOfState({ state, joinProblem }) },
    shutdownCheck(stopping),
  ];
}

export function shutdownCheck(stopping: boolean): Check {
  return { name: 'serving', trouble: stopping ? 'the server is shutting down' : undefined };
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
    case 'stopping':
      return undefined;
  }
}

type Service = Pick<
  NodeStatus,
  'joinProblem' | 'reachesQuorum' | 'caughtUpSinceStart' | 'diskFull' | 'newcomer' | 'erratic'
>;

/**
 * Only the first catch-up counts: it keeps a disruption budget from releasing the next pod too early. A node that falls
 * behind later, or that cannot catch up because its disk is full, still forwards requests to the leaders.
 */
export function servingChecks(node: Service): readonly Check[] {
  const { reachesQuorum, caughtUpSinceStart, diskFull, joinProblem, erratic } = node;
  const late = 'the node often answers its peers late; check its network for packet loss, and its CPU load';
  const noQuorum = ['the node reaches no quorum', joinProblem ?? []].flat().join('; ');
  const isCatchingUp = reachesQuorum === true && caughtUpSinceStart !== true && diskFull !== true;
  return [
    { name: 'quorum', trouble: reachesQuorum === true ? undefined : noQuorum },
    { name: 'caught-up', trouble: isCatchingUp ? 'the node is still catching up after its start' : undefined },
    { name: 'prompt', trouble: erratic === true ? late : undefined },
  ];
}

/**
 * Checks that the node's first replicas have arrived. Only a new node fails this check. If every member that receives a
 * replica failed it, a drain would empty the load balancer.
 */
export function newcomerCheck(node: Service | undefined): Check {
  const trouble =
    'the node is new, and its replicas are still moving to it; "kvorum cluster status" shows the progress';
  return { name: 'moves', trouble: node?.newcomer === true ? trouble : undefined };
}

/** `expiresAtMs` is undefined on a node without certificates. */
export function certificateCheck(
  expiresAtMs: { readonly node: number; readonly ca: number } | undefined,
  nowMs: number,
): Check {
  const { node = Infinity, ca = Infinity } = expiresAtMs ?? {};
  const [subject, atMs] = node <= ca ? ['the certificate of the node', node] : ['the CA certificate', ca];
  const trouble = atMs < nowMs ? `${subject} expired at ${new Date(atMs).toISOString()}; renew it` : undefined;
  return { name: 'certificate', trouble };
}

type GroupHealth = Pick<GroupStatus, 'group' | 'leader' | 'learner' | 'caughtUp'>;

/** A group without a leader is left to `healthChecks`. */
export function catchUpCheck(groups: readonly GroupHealth[]): Check {
  const behind = groups.filter(({ leader, caughtUp }) => leader !== 0 && caughtUp === false);
  return {
    name: 'caught-up',
    trouble: behind.length === 0 ? undefined : `the node has not caught up in ${nameGroups(behind)}`,
  };
}

function nameGroups(groups: readonly GroupHealth[]): string {
  return `group${groups.length === 1 ? '' : 's'} ${groups.map(({ group }) => group).join(', ')}`;
}

export function healthChecks(
  healthy: boolean,
  groups: readonly GroupHealth[],
  node?: Membership & Pick<NodeStatus, 'diskFull'>,
): readonly Check[] {
  if (node?.state === 'removed') return [{ name: 'leaders', trouble: troubleOfState(node) }];
  const leaderless = groups.filter(({ leader }) => leader === 0);
  const isLearner = groups.some(({ learner }) => learner === true);
  const other = isLearner
    ? 'the node is recovering lost state from its peers'
    : node?.diskFull === true
      ? 'the disk is full'
      : node?.state === 'member' && groups.length === 0
        ? 'the node has not opened its replicas'
        : 'the node is not a member of a cluster yet';
  const trouble = [leaderless.length === 0 ? other : `no leader in ${nameGroups(leaderless)}`, node?.joinProblem ?? []]
    .flat()
    .join('; ');
  return [{ name: 'leaders', trouble: healthy ? undefined : trouble }];
}

/** Builds the response to a health probe. `name` is the response's boolean field: live, ready, serving or healthy. */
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
