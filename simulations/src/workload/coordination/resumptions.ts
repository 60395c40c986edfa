/** Notices on the network when a watch continues at another member, which the watcher itself cannot tell. */
import type { GroupId, Version } from '@kvorum/common';
import { decodeReplies } from '@kvorum/common';
import type { Network, ProcessId } from '../../world/network.ts';

/** The client must have a single watch. */
export function onResumption(network: Network, client: ProcessId, resumed: () => void): void {
  const latest = new Map<GroupId, { readonly member: ProcessId; readonly revision: Version }>();
  network.watch((member, to, frame, _sentUs, fate) => {
    if (to !== client || fate !== 'delivered') return;
    for (const part of decodeReplies(frame).flatMap(({ body }) => (body.type === 'watched' ? body.parts : []))) {
      if (part.type !== 'progress') continue;
      const last = latest.get(part.group);
      if (last?.revision === part.from && last.member !== member) resumed();
      latest.set(part.group, { member, revision: part.to });
    }
  });
}
