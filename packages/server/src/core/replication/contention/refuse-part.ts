/** Refuses some commands of a batch, and lets the others run. Stateless. */
import type { ExecuteRequest, Problem } from '@kvorum/common';
import { decodeCommands, encodeCommands } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import type { Waiter } from '../../messages/waiter.ts';

/**
 * Returns the request with the other commands, and a waiter that completes their results. The client resends only the
 * refused ones.
 */
export function refusePart(
  request: ExecuteRequest,
  waiter: Waiter,
  isRefused: readonly boolean[],
  problem: Problem,
): [ExecuteRequest, Waiter] {
  const commands = encodeCommands(decodeCommands(request.commands).filter((_, place) => isRefused[place] !== true));
  const refused = { type: 'refused', ...problem } as const;
  const reply: Waiter['reply'] = (answer) => {
    if (answer.type !== 'results') return waiter.reply(answer);
    const rest = answer.results.values();
    waiter.reply({ ...answer, results: isRefused.map((each) => (each ? refused : (rest.next().value ?? refused))) });
  };
  return [extended(request, { commands }), { reply }];
}
