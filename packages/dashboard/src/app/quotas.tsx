/** The quotas with their use and limits. */
import type { JSX } from 'preact';
import type { QuotaView } from '../view/cluster-view.ts';
import { Badge } from './badge.tsx';
import { formatBytes, plural } from './format.ts';
import { BytesText } from './keys/bytes-text.tsx';
import { fromText } from './keys/bytes.ts';
import { FillBar } from './fill-bar.tsx';

export function Quotas({ quotas }: { readonly quotas: readonly QuotaView[] }): JSX.Element {
  return (
    <section id="quotas" class="card quotas" aria-labelledby="quotas-title">
      <header>
        <h2 id="quotas-title">Quotas</h2>
      </header>
      <ul class="shares scroll" tabIndex={0} aria-labelledby="quotas-title">
        {quotas.map((quota) => (
          <Quota key={quota.prefix} {...quota} />
        ))}
      </ul>
    </section>
  );
}

function Quota({ prefix, bytes, bytesMax, keys, keysMax, share, isNearlyFull, isEstimate }: QuotaView): JSX.Element {
  const tone = share < 1 ? 'warn' : 'bad';
  return (
    <li class={isNearlyFull ? tone : undefined}>
      <span>
        <BytesText bytes={fromText(prefix)} />
      </span>
      {isNearlyFull && <Badge tone={tone}>{share < 1 ? 'Nearly full' : 'Full: refuses growth'}</Badge>}
      <span class="figures muted">
        {formatBytes(bytes)}
        {bytesMax !== undefined && ` of ${formatBytes(bytesMax)}`} ·{' '}
        {keysMax !== undefined && `${keys.toLocaleString('en')} of `}
        {plural(keysMax ?? keys, 'key')} · {Math.floor(100 * share)} %{isEstimate && ' (an estimate)'}
      </span>
      <FillBar share={share} />
    </li>
  );
}
