/**
 * How far a cluster is secured, and the next step.
 */
import type { SecurityStatus } from '@kvorum/client';
import type { NodeView } from '@kvorum/client/internal';
import { nodeName } from '@kvorum/common';
import type { Paint } from '../text/style.ts';

export interface SecurityView {
  /**
   * `partial`: only some members have certificates. `unenforced`: all that answer do, and `enforce` is still to be run.
   */
  readonly state: 'open' | 'partial' | 'unenforced' | 'enforced';
  /** The security status of each member that answers, by node name. */
  readonly nodes: Readonly<Record<string, SecurityStatus>>;
}

export function viewSecurity(members: readonly Pick<NodeView, 'id' | 'status'>[]): SecurityView {
  const entries = members.flatMap(({ id, status }) =>
    status?.security ? [[nodeName(id), status.security] as const] : [],
  );
  return { state: stateOf(entries.map(([, security]) => security)), nodes: Object.fromEntries(entries) };
}

function stateOf(all: readonly SecurityStatus[]): SecurityView['state'] {
  if (all.every(({ mode }) => mode === 'open')) return 'open';
  if (all.some(({ mode }) => mode === 'open')) return 'partial';
  return all.every(({ enforced }) => enforced) ? 'enforced' : 'unenforced';
}

/** The rows of `cluster status`; none for an open cluster. */
export function securityRows({ state, nodes }: SecurityView, paint: Paint): string[][] {
  if (state === 'open') return [];
  const where = (test: (status: SecurityStatus) => boolean): string =>
    Object.entries(nodes)
      .flatMap(([name, status]) => (test(status) ? name : []))
      .join(' ');
  const transitional = where(({ mode }) => mode === 'transitional');
  const summary = {
    partial: paint('yellow', `not secured: no certificates on ${where(({ mode }) => mode === 'open')}`),
    unenforced: paint(
      'yellow',
      `${transitional ? `anonymous clients are served by ${transitional}` : 'not enforced'}; run "kvorum security enforce" to finish`,
    ),
    enforced: paint('green', 'TLS and tokens, enforced'),
  }[state];
  return [['security', summary]];
}
