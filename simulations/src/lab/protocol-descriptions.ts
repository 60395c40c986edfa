/**
 * What each protocol of the lab is, for a reader who knows Raft.
 */
import type { Definition } from '../cli/wrap.ts';

const protocolDescriptions: Readonly<Record<string, string>> = {
  'sequence-paxos':
    "Kvorum's default: a replicated log. Any node that reaches a majority can lead, even with an outdated log.",
  raft: "A replicated log. The leader's log must be at least as up to date as a majority's.",
  'multi-paxos': 'A replicated log. Any node that suspects the leader starts a higher ballot.',
  abd: 'Majority reads and writes of single keys, without a leader or consensus (Attiya, Bar-Noy and Dolev).',
  'abd-two-phase': 'ABD in which every read writes its value back.',
  'paxos-register': "Leaderless Paxos per key. A key's last writer skips the prepare phase.",
  'paxos-register-two-phase': 'Leaderless Paxos per key, with a prepare phase for every write.',
  'fast-paxos': 'Fast Paxos per key: one round trip to a larger quorum. A coordinator resolves collisions.',
  'fast-paxos-uncoordinated': 'Fast Paxos per key, in which the acceptors resolve collisions.',
  broadcast: 'Total-order broadcast with Lamport clocks. Every operation waits for all nodes.',
  'broadcast-local-reads': 'Total-order broadcast with local reads. Only sequentially consistent.',
  'last-writer-wins': 'Any node answers alone, and the latest timestamp wins. Only eventually consistent.',
};

export function protocolLegend(protocols: readonly string[]): Definition[] {
  return protocols.map((name) => [name, protocolDescriptions[name] ?? '']);
}
