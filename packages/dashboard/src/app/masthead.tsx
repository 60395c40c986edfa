/** The top line: whose view this is, and the page's own controls. */
import type { JSX } from 'preact';
import type { ClusterView } from '../view/cluster-view.ts';
import { NodeChip } from './badge.tsx';
import type { Theme } from './use-theme.ts';

interface Props {
  readonly view: ClusterView | undefined;
  readonly theme: Theme;
  readonly onTheme: (theme: Theme) => void;
  readonly onSignOut: (() => void) | undefined;
}

const REMARKS = { forming: '', member: '', spare: ' (a spare)', removed: ' (removed, can be stopped)' };

export function Masthead({ view, theme, onTheme, onSignOut }: Props): JSX.Element {
  const other = theme === 'dark' ? 'light' : 'dark';
  return (
    <header class="masthead">
      <h1>
        <svg viewBox="-12 -12 24 24" aria-hidden="true">
          {[0, 1, 2].map((third) => (
            <path
              key={third}
              class={`hue-${third}`}
              d="M1.6-9.4A9.5 9.5 0 0 1 8.9 3.3"
              transform={`rotate(${third * 120})`}
            />
          ))}
        </svg>
        Kvorum
      </h1>
      {view && (
        <p class="muted">
          Seen from {view.seenFrom.id > 0 && <NodeChip node={view.seenFrom.id} />} {view.seenFrom.address}
          {REMARKS[view.seenFrom.state]}
          {view.clusterId !== '' && (
            <span class="wide-only" title={view.clusterId}>
              {' '}
              · cluster {view.clusterId.slice(0, 8)}
            </span>
          )}
        </p>
      )}
      <div class="row">
        {onSignOut && (
          <button class="small" onClick={onSignOut}>
            Sign out
          </button>
        )}
        <button class="small" onClick={() => onTheme(other)}>
          {other === 'dark' ? 'Dark' : 'Light'} theme
        </button>
      </div>
    </header>
  );
}
