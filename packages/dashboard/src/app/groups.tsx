/**
 * The groups, as a ring or as a table. The table has everything that the ring shows, for keyboards and screen readers
 * too.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ClusterView, GroupView } from '../view/cluster-view.ts';
import { Badge, NodeChip } from './badge.tsx';
import { isUnderReplicated } from './group-state.ts';
import { Pager } from './pager.tsx';
import { Ring } from './ring.tsx';

const PAGE_GROUPS = 10;

interface Props {
  readonly groups: readonly GroupView[];
  /** The nodes that do not answer. */
  readonly down: ReadonlySet<number>;
}

export function Groups({ view: { groups, nodes } }: { readonly view: ClusterView }): JSX.Element {
  const [isTable, setIsTable] = useState(false);
  const down = new Set(nodes.filter(({ silence }) => silence).map(({ id }) => id));
  return (
    <section class="card groups" aria-labelledby="groups-title">
      <header>
        <h2 id="groups-title">Groups and leaders</h2>
        <button class="small" onClick={() => setIsTable(!isTable)}>
          Show {isTable ? 'ring' : 'table'}
        </button>
      </header>
      {isTable ? <GroupTable groups={groups} down={down} /> : <Ring groups={groups} down={down} />}
    </section>
  );
}

function GroupTable({ groups, down }: Props): JSX.Element {
  const [wanted, setPage] = useState(1);
  const pages = Math.ceil(groups.length / PAGE_GROUPS);
  const page = Math.min(wanted, pages);
  const troubledFirst = groups.toSorted(
    (a, b) =>
      Number(a.state === 'ok') - Number(b.state === 'ok') ||
      Number(isUnderReplicated(b)) - Number(isUnderReplicated(a)),
  );
  return (
    <>
      <div class="scroll" tabIndex={0} role="group" aria-label="Table of groups">
        <table>
          <thead>
            <tr>
              <th>Group</th>
              <th>Leader</th>
              <th>Members</th>
              <th class="number">Ballot</th>
            </tr>
          </thead>
          <tbody>
            {troubledFirst
              .slice((page - 1) * PAGE_GROUPS, page * PAGE_GROUPS)
              .map(({ id, state, leader, members, inSync, ballot }) => (
                <tr key={id}>
                  <th scope="row">
                    {id} {id === 0 && <span class="muted">metadata</span>}
                  </th>
                  <td>
                    {state !== 'ok' ? (
                      <Badge tone={state === 'leader does not answer' ? 'warn' : 'bad'}>{state}</Badge>
                    ) : leader > 0 ? (
                      <NodeChip node={leader} />
                    ) : (
                      'none'
                    )}
                  </td>
                  <td>
                    {members.map((node) => (
                      <NodeChip key={node} node={node} isDown={down.has(node)} />
                    ))}
                    {inSync < members.length && (
                      <small class="warn">
                        {inSync} of {members.length} in sync
                      </small>
                    )}
                  </td>
                  <td class="number">{ballot}</td>
                </tr>
              ))}
          </tbody>
        </table>
      </div>
      <Pager
        page={page}
        onPrevious={page > 1 ? () => setPage(page - 1) : undefined}
        onNext={page < pages ? () => setPage(page + 1) : undefined}
      />
    </>
  );
}
