/**
 * The page. State: the theme, and a count of sign-ins. Each sign-in starts the dashboard afresh, so no data outlives
 * its token.
 */
import type { ComponentType, JSX } from 'preact';
import { render } from 'preact';
import { useState } from 'preact/hooks';
import type { ClusterView } from '../view/cluster-view.ts';
import { AbandonedWrites } from './abandoned-writes.tsx';
import { storedToken, storeToken } from './api.ts';
import { Clients } from './clients.tsx';
import { Events } from './events.tsx';
import { Groups } from './groups.tsx';
import { Health } from './health.tsx';
import { clearAddress } from './keys/key-address.ts';
import { KeyBrowser } from './keys/key-browser.tsx';
import { Leases } from './leases.tsx';
import { Locks } from './locks.tsx';
import { Masthead } from './masthead.tsx';
import { Nodes } from './nodes.tsx';
import { Quotas } from './quotas.tsx';
import { TokenForm } from './token-form.tsx';
import { Traffic } from './traffic.tsx';
import { useCluster } from './use-cluster.ts';
import { useTheme } from './use-theme.ts';
import { useTokenPrefixes } from './use-token-prefixes.ts';

export interface PanelProps {
  /** The latest view, which is outdated while no node answers. `undefined` before the first. */
  readonly view: ClusterView | undefined;
}

export interface AppProps {
  /** Shown below the health sentence, even while no node answers. base.css lists the styles that it can use. */
  readonly panel?: ComponentType<PanelProps> | undefined;
}

export function mount(root: Element, props: AppProps = {}): void {
  render(<App {...props} />, root);
}

export function App({ panel }: AppProps): JSX.Element {
  const [signIns, setSignIns] = useState(0);
  const signIn = (token: string | undefined): void => {
    storeToken(token);
    if (token === undefined) clearAddress();
    setSignIns(signIns + 1);
  };
  return (
    <AbandonedWrites key={signIns}>
      <Dashboard panel={panel} onToken={signIn} />
    </AbandonedWrites>
  );
}

function Dashboard({
  panel: Panel,
  onToken,
}: AppProps & { readonly onToken: (token: string | undefined) => void }): JSX.Element {
  const [theme, setTheme] = useTheme();
  const { view, history, isReadOnly = false, failure, refusal } = useCluster();
  const tokenPrefixes = useTokenPrefixes();
  const hasToken = storedToken() !== undefined;
  return (
    <div class="page">
      <Masthead
        view={view}
        theme={theme}
        onTheme={setTheme}
        onSignOut={hasToken ? () => onToken(undefined) : undefined}
      />
      {refusal === undefined ? (
        <main class={failure === undefined ? undefined : 'outdated'}>
          <Health view={view} failure={failure} />
          {Panel && <Panel view={view} />}
          {view !== undefined && view.groups.length > 0 && (
            <>
              <div class="overview">
                <Groups view={view} />
                <Traffic samples={history.samples} theme={theme} />
                <Nodes view={view} history={history} />
              </div>
              {view.quotas !== undefined && view.quotas.length > 0 && <Quotas quotas={view.quotas} />}
              <div class="details">
                <Events view={view} />
                {tokenPrefixes && <KeyBrowser isReadOnly={isReadOnly} tokenPrefixes={tokenPrefixes} />}
                <Leases />
                {tokenPrefixes && <Locks tokenPrefixes={tokenPrefixes} />}
                <Clients />
              </div>
            </>
          )}
        </main>
      ) : (
        <main>
          <TokenForm refusal={hasToken ? refusal : undefined} onToken={onToken} />
        </main>
      )}
    </div>
  );
}
