/** Counts and names the groups by their state, for `status` and the prompt. Pure. */
import type { GroupState, GroupView } from '@kvorum/client/internal';

/** How many groups have a leader, or serve without one. */
export function countLed(groups: readonly GroupView[]): number {
  return groups.filter(({ isLed, leader, state }) => (isLed ? leader !== 0 : state === 'ok')).length;
}

/** What keeps groups from serving, a line for each kind; none where all is well. */
export function groupTroubles(groups: readonly GroupView[]): string[] {
  const troubles: readonly [GroupState, string, string][] = [
    ['no leader', 'has no leader', 'have no leader'],
    ['no majority', 'has a leader without a majority', 'have a leader without a majority'],
    [
      'does not serve',
      'does not serve: it does not reach enough members',
      'do not serve: they do not reach enough members',
    ],
    ['leader does not answer', 'has a leader that does not answer here', 'have a leader that does not answer here'],
  ];
  return troubles.flatMap(([state, one, many]) => {
    const ids = groups.filter((group) => group.state === state).map((group) => group.id);
    if (ids.length === 0) return [];
    return ids.length === 1 ? `group ${ids[0]} ${one}` : `${ids.length} groups ${many}: ${ids.join(' ')}`;
  });
}
