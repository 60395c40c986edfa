/**
 * The control panel. Buttons keep their place and are never `disabled`, so that keyboard focus survives a change of
 * state.
 */
import { NodeChip } from '@kvorum/dashboard/app';
import type { ControlledNode, ControlState, NodeAction } from '../control/protocol.ts';
import type { Control } from './use-control.ts';
import { useControl } from './use-control.ts';

const LABELS: Record<NodeAction, string> = {
  kill: 'Kill',
  pause: 'Pause',
  resume: 'Resume',
  restart: 'Restart',
  join: 'Join',
};

const TONES: Partial<Record<ControlledNode['state'], string>> = { down: 'bad', paused: 'warn' };

export function ControlPanel() {
  const { state, error, act } = useControl();
  return (
    <section class="card control" aria-labelledby="control-title">
      <header>
        <div>
          <h2 id="control-title">Local cluster</h2> {state && <span class="muted">{hintFor(state)}</span>}
        </div>
        {state && <ClusterButtons state={state} act={act} />}
      </header>
      <ul>
        {state?.nodes.map((node) => (
          <NodeControls key={node.name} node={node} act={act} />
        ))}
      </ul>
      {error !== undefined && (
        <p class="notice bad" role="alert">
          {error}
        </p>
      )}
    </section>
  );
}

function ClusterButtons({ state: { nodes, nodesMax, load }, act }: { state: ControlState; act: Control['act'] }) {
  const canAdd = nodes.length < nodesMax && !nodes.some(({ state }) => state === 'joining');
  return (
    <div class="row">
      {load.succeeded + load.failed > 0 && (
        <span class="muted">
          {load.succeeded.toLocaleString('en')} requests succeeded, {load.failed.toLocaleString('en')} failed despite
          retries
        </span>
      )}
      <button type="button" class="primary" onClick={() => act(load.running ? 'load/stop' : 'load/start')}>
        {load.running ? 'Stop load' : 'Start load'}
      </button>
      <button type="button" aria-disabled={!canAdd} onClick={() => canAdd && act('nodes')}>
        Add node
      </button>
    </div>
  );
}

function NodeControls({ node, act }: { node: ControlledNode; act: Control['act'] }) {
  const { name, id, state, actions } = node;
  const second = actions.find((action) => action === 'resume' || action === 'join') ?? 'pause';
  return (
    <li class={TONES[state]} title={`${node.address}, folder ${name}`}>
      {id === undefined ? <strong>{name}</strong> : <NodeChip node={id} />}
      <span class="state">{state}</span>
      {(['kill', second, 'restart'] as const).map((action, place) => (
        <button
          key={place}
          type="button"
          class={action === 'kill' ? 'small danger' : 'small'}
          aria-label={`${LABELS[action]} ${id === undefined ? name : `n${id}`}`}
          aria-disabled={!actions.includes(action)}
          onClick={() => actions.includes(action) && act(`nodes/${name}/${action}`)}
        >
          {LABELS[action]}
        </button>
      ))}
    </li>
  );
}

function hintFor({ nodes, nodesMax, load }: ControlState): string {
  const has = (wanted: ControlledNode['state']): boolean => nodes.some(({ state }) => state === wanted);
  if (has('down')) return 'A killed node stays down. Restart it and watch it catch up.';
  if (has('paused')) return 'A paused node stays connected but is silent. Resume it.';
  if (has('spare')) return 'A spare holds no data. Join makes it a member.';
  if (!load.running) return 'Start the load, then kill a node and watch the others take over.';
  if (nodes.length === nodesMax) return `Kill a node to watch a failover. ${nodesMax} nodes are the limit here.`;
  return 'Kill a node to watch a failover, or add one to watch replicas move.';
}
