/**
 * What takes the space under a prefix, as bars. That reads every key, so it is not polled. State: the report or its
 * error.
 */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { explainListError } from '../api-errors.ts';
import { formatBytes, plural } from '../format.ts';
import { FillBar } from '../fill-bar.tsx';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { isRoot } from './index-api.ts';
import type { Usage, UsageReport } from './key-api.ts';
import { foldersOf, readUsage } from './key-api.ts';
import { bytesOf } from './listing-api.ts';

interface Props {
  readonly prefix: Bytes;
  /** The separators, one character each. */
  readonly separators: string;
  readonly onOpen: (folder: Bytes) => void;
}

/** Shows the usage under a prefix. Render it with the prefix and the separators as its `key`. */
export function KeyUsage(props: Props): JSX.Element {
  const [result, setResult] = useState<{ report?: UsageReport; error?: unknown }>();
  useEffect(() => {
    if (result !== undefined) return undefined;
    const reading = new AbortController();
    readUsage(props.prefix, props.separators, reading.signal).then(
      (report) => setResult({ report }),
      (error: unknown) => setResult({ error }),
    );
    return () => reading.abort();
  }, [result]);
  const report = result?.report;
  return (
    <div class="usage">
      <div class="row">
        <p role="status">
          {report ? `Total: ${figuresOf(report)}` : result ? explainListError('Keys', result.error) : 'Measuring…'}
          {report?.isEstimate && ' (an estimate, because the cluster took writes meanwhile)'}
        </p>
        <button class="small" aria-disabled={result === undefined} onClick={() => setResult(undefined)}>
          Measure again
        </button>
      </div>
      {report && <Bars report={report} {...props} />}
    </div>
  );
}

function Bars({ report, prefix, separators, onOpen }: Props & { readonly report: UsageReport }): JSX.Element {
  const { entries, others } = report;
  const parentLength = foldersOf(prefix, separators).at(-1)?.length ?? 0;
  const row = (usage: Usage, label: ComponentChildren, database = 0): JSX.Element => (
    <li>
      <span>{label}</span>
      {database > 0 && <span class="badge">database {database}</span>}
      <span class="figures muted">{figuresOf(usage)}</span>
      <FillBar share={usage.bytes / report.bytes} />
    </li>
  );
  const labelOf = (name: Bytes): JSX.Element => {
    const text = <BytesText bytes={name.length > parentLength ? name.subarray(parentLength) : name} />;
    if (isRoot(name))
      return (
        <>
          {text} <span class="badge">indexes</span>
        </>
      );
    const isFolder = foldersOf(name, separators).some(({ length }) => length > prefix.length);
    if (!isFolder) return text;
    return (
      <button class="link" onClick={() => onOpen(name)}>
        {text}
      </button>
    );
  };
  return (
    <ul class="shares">
      {entries.map((entry) => row(entry, labelOf(bytesOf(entry.name, entry.nameBase64)), entry.database))}
      {others.entries > 0 && row(others, `${others.entries.toLocaleString('en')} more`)}
    </ul>
  );
}

function figuresOf({ bytes, keys }: Usage): string {
  return `${formatBytes(bytes)} · ${plural(keys, 'key')}`;
}
