/** The table of nodes. */
import type { JSX } from 'preact';
import type { ClusterView, GroupView, NodeView, Vitals } from '../view/cluster-view.ts';
import { Badge, NodeChip } from './badge.tsx';
import { formatBytes, formatCount, formatDuration, formatMs, plural } from './format.ts';
import { splitGroups } from './group-state.ts';
import type { History } from './history.ts';
import { fsyncP99Ms } from './history.ts';

const COLUMNS = ['Leads', 'Lag', 'Fsync p99', 'Disk free', 'Memory', 'Uptime', 'Version'];
const ROWS_IN_SIGHT = 8;

export function Nodes({ view, history }: { readonly view: ClusterView; readonly history: History }): JSX.Element {
  // In a long list, silent nodes come first.
  const nodes =
    view.nodes.length > ROWS_IN_SIGHT
      ? view.nodes.toSorted((a, b) => Number(!a.silence) - Number(!b.silence))
      : view.nodes;
  return (
    <section class="card nodes" aria-labelledby="nodes-title">
      <header>
        <h2 id="nodes-title">Nodes</h2>
        <span class="muted">
          {view.spares.length > 0 && `${plural(view.spares.length, 'spare')} · `}cluster version {view.clusterVersion}
        </span>
      </header>
      <div class="scroll" tabIndex={0} role="group" aria-label="Table of nodes">
        <table>
          <thead>
            <tr>
              <th>Node</th>
              <th>State</th>
              {COLUMNS.map((column) => (
                <th key={column} class="number">
                  {column}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {nodes.map((node) => (
              <NodeRow key={node.id} node={node} groups={view.groups} history={history} nowMs={view.takenAtMs} />
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

function NodeRow({
  node,
  groups,
  history,
  nowMs,
}: {
  readonly node: NodeView;
  readonly groups: readonly GroupView[];
  readonly history: History;
  readonly nowMs: number;
}): JSX.Element {
  const { id, report, silence } = node;
  const cells = report && [
    <Leads node={id} groups={groups} />,
    formatCount(report.lag),
    formatMs(report.vitals && fsyncP99Ms(history, id, report.vitals)),
    <DiskFree vitals={report.vitals} />,
    <Memory vitals={report.vitals} />,
    formatDuration(report.vitals && nowMs - report.vitals.startedAtMs),
    report.release ?? 'before 0.2.0',
  ];
  return (
    <tr>
      <th scope="row" title={node.address}>
        <NodeChip node={id} isDown={!report} /> {node.address}
        {node.zone !== undefined && <span class="muted"> · {node.zone}</span>}
      </th>
      <td>
        <State node={node} />
      </td>
      {cells?.map((cell, index) => (
        <td key={index} class="number" data-label={COLUMNS[index]}>
          {cell}
        </td>
      ))}
      {silence && (
        <td class="reason muted" colSpan={COLUMNS.length} title={silence.reason}>
          {silence.forMs >= 1000 && `silent for at least ${formatDuration(silence.forMs)} · `}
          {silence.reason}
        </td>
      )}
    </tr>
  );
}

/** The partitions that the node leads, out of those that it holds. `NodeView.leads` includes the metadata group. */
function Leads({ node, groups }: { readonly node: number; readonly groups: readonly GroupView[] }): JSX.Element {
  const { metadata, partitions } = splitGroups(groups);
  const isLed = ({ leader, state }: GroupView): boolean => leader === node && state === 'ok';
  const held = partitions.filter(({ members }) => members.includes(node));
  return (
    <>
      {partitions.filter(isLed).length} <span class="muted">of {held.length}</span>
      {metadata && isLed(metadata) && <small class="muted"> + metadata</small>}
    </>
  );
}

function State({ node: { report, leaving } }: { readonly node: NodeView }): JSX.Element {
  if (report === undefined) return <Badge tone="bad">No answer</Badge>;
  if (report.diskState !== 'ok') return <Badge tone="bad">Disk {report.diskState}</Badge>;
  if (report.diskSlow === true) return <Badge tone="warn">Disk slow</Badge>;
  if (report.recovering === true) return <Badge tone="warn">Recovering</Badge>;
  return leaving === undefined ? <Badge tone="good">Up</Badge> : <Badge tone="warn">Leaving</Badge>;
}

function Memory({ vitals }: { readonly vitals: Vitals | undefined }): JSX.Element {
  const { residentBytes, memoryBudgetBytes } = vitals ?? {};
  return (
    <>
      {formatBytes(residentBytes)}
      {memoryBudgetBytes !== undefined && <small class="muted"> of {formatBytes(memoryBudgetBytes)}</small>}
    </>
  );
}

function DiskFree({ vitals }: { readonly vitals: Vitals | undefined }): JSX.Element {
  const { diskFreeBytes: free, diskTotalBytes: total } = vitals ?? {};
  return <span title={`of ${formatBytes(total)}`}>{formatBytes(free)}</span>;
}
