/** What the status says about the setting of the leaders. Pure. */
import type { LeadersView } from '@kvorum/client/internal';
import { nodeName } from '@kvorum/common';

export function leadersText({ mode, preferred, node }: LeadersView): string {
  if (mode === 'even') return mode;
  const setting = preferred === undefined ? mode : `${mode}, preferring ${nodeName(preferred)}`;
  return `${setting}; ${node === undefined ? 'no node leads all its partitions now' : `${nodeName(node)} leads`}`;
}
