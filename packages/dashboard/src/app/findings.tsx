/** The lines below the verdict: the findings with their remedies, the change in progress, the advice and the notes. */
import type { JSX } from 'preact';
import type { ClusterView } from '../view/cluster-view.ts';
import { Badge } from './badge.tsx';
import { FillBar } from './fill-bar.tsx';

export function Findings({ view }: { readonly view: ClusterView }): JSX.Element {
  const { findings, change, advice, notes } = view;
  return (
    <>
      {findings.length > 0 && (
        <ul class="findings" aria-label="Findings">
          {findings.map(({ kind, text }) => (
            <li key={text}>
              <Badge tone={kind === 'outage' ? 'bad' : 'warn'}>{kind}</Badge>
              <span>{text}</span>
            </li>
          ))}
        </ul>
      )}
      {change && (
        <ul class="findings" aria-label="Change">
          <li>
            <span class="muted">change</span>
            <div>
              {change.text}
              {change.share !== undefined && <FillBar share={change.share} />}
            </div>
          </li>
        </ul>
      )}
      {advice && <Remarks title="Advice" label="advice" texts={advice} />}
      {notes && <Remarks title="Notes" label="note" texts={notes} />}
    </>
  );
}

interface RemarksProps {
  readonly title: string;
  readonly label: string;
  readonly texts: readonly string[];
}

/** A remark does not affect the verdict, so it has no warning colour. */
function Remarks({ title, label, texts }: RemarksProps): JSX.Element {
  return (
    <ul class="findings" aria-label={title}>
      {texts.map((text) => (
        <li key={text}>
          <span class="muted">{label}</span>
          <span>{text}</span>
        </li>
      ))}
    </ul>
  );
}
