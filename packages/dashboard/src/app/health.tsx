/** The cluster's health in one sentence and its findings, or the fact that the serving node no longer tells. */
import type { JSX } from 'preact';
import type { ClusterView, GroupView } from '../view/cluster-view.ts';
import { Badge, ToneIcon } from './badge.tsx';
import { Findings } from './findings.tsx';
import { formatDuration, formatTime, plural } from './format.ts';
import { isServing, isUnderReplicated, splitGroups } from './group-state.ts';

const TONES = { healthy: 'good', degraded: 'warn', forming: 'warn', unavailable: 'bad' } as const;
const LINKS_MAX = 4;

interface Props {
  readonly view: ClusterView | undefined;
  readonly failure: string | undefined;
}

export function Health({ view, failure }: Props): JSX.Element {
  const tone = failure === undefined ? view && TONES[view.health.level] : 'bad';
  const sentence = failure === undefined ? view?.health.sentence : `The node that serves this page ${failure}.`;
  const { metadata, partitions } = splitGroups(view?.groups ?? []);
  const underReplicated = partitions.filter(isUnderReplicated).length;
  const nearlyFull = view?.quotas?.filter(({ isNearlyFull }) => isNearlyFull).length ?? 0;
  return (
    <section class={`card health ${tone ?? ''}`} aria-label="Health">
      <div class="verdict">
        {tone && <ToneIcon tone={tone} />}
        <div>
          <p role="status">{sentence ?? 'Connecting…'}</p>
          {view && failure !== undefined && <Outdated view={view} />}
          {failure === undefined && nearlyFull > 0 && (
            <a href="#quotas">
              <Badge tone="warn">{plural(nearlyFull, 'quota')} full or nearly full</Badge>
            </a>
          )}
        </div>
      </div>
      {view && failure === undefined && view.nodes.length > 0 && (
        <dl>
          <CountOfTotal
            label="Nodes up"
            count={view.nodes.filter(({ report }) => report).length}
            total={view.nodes.length}
          />
          <CountOfTotal
            label="Partitions serving"
            count={partitions.filter(isServing).length}
            total={partitions.length}
          />
          <div class={underReplicated > 0 ? 'warn' : undefined}>
            <dt>Under-replicated</dt>
            <dd>{underReplicated}</dd>
          </div>
          {metadata && <MetadataGroup group={metadata} />}
          <div>
            <dt>Moves</dt>
            <dd>{view.groups.filter(({ move }) => move).length}</dd>
          </div>
          {view.leaders && <Leaders {...view.leaders} />}
          {view.backup && (
            <div class={view.backup.overdue ? 'warn' : undefined}>
              <dt>Last backup</dt>
              <dd>{view.backup.ageMs === null ? 'none' : `${formatDuration(view.backup.ageMs)} ago`}</dd>
            </div>
          )}
          {view.revert && (
            <div>
              <dt>Revert window</dt>
              <dd>{view.revert.state === 'unavailable' ? 'none' : formatDuration(view.revert.reachMs)}</dd>
            </div>
          )}
          {view.indexBacklog && (
            <div>
              <dt>Unsettled records</dt>
              <dd>
                {view.indexBacklog.unsettledRecords} <small>orphans: {view.indexBacklog.orphanedEntries}</small>
              </dd>
            </div>
          )}
        </dl>
      )}
      {view && failure === undefined && <Findings view={view} />}
    </section>
  );
}

function CountOfTotal({
  label,
  count,
  total,
}: {
  readonly label: string;
  readonly count: number;
  readonly total: number;
}): JSX.Element {
  return (
    <div>
      <dt>{label}</dt>
      <dd>
        {count} <small>of {total}</small>
      </dd>
    </div>
  );
}

function MetadataGroup({ group }: { readonly group: GroupView }): JSX.Element {
  const state = stateOf(group);
  return (
    <div class={state === 'serving' ? undefined : 'warn'}>
      <dt>Metadata group</dt>
      <dd class="word">{state}</dd>
    </div>
  );
}

function Leaders({ mode, preferred, node }: NonNullable<ClusterView['leaders']>): JSX.Element {
  const isPreferredAway = preferred !== undefined && preferred !== node;
  return (
    <div class={isPreferredAway ? 'warn' : undefined}>
      <dt>Leaders</dt>
      <dd class="word">
        {node === undefined ? mode : `${mode}: n${node}`}
        {isPreferredAway && <small> prefers n{preferred}</small>}
      </dd>
    </div>
  );
}

function stateOf(group: GroupView): 'serving' | 'under-replicated' | 'not serving' {
  if (!isServing(group)) return 'not serving';
  return isUnderReplicated(group) ? 'under-replicated' : 'serving';
}

function Outdated({ view }: { readonly view: ClusterView }): JSX.Element {
  const others = view.nodes.filter(({ id, report }) => report && id !== view.seenFrom.id).slice(0, LINKS_MAX);
  return (
    <p class="muted">
      Below is its last view, from {formatTime(view.takenAtMs)}. The page keeps trying.
      {others.length > 0 && ' Or open another node: '}
      {others.map(({ id, address }, index) => (
        <span key={id}>
          {index > 0 && ', '}
          <a href={`//${address}/ui/`}>
            n{id} ({address})
          </a>
        </span>
      ))}
    </p>
  );
}
