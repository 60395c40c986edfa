/** Explores every state that a model can reach, and stops at the first violation. */
import { HEADER } from './model.js';
import { States } from './states.js';
import { Waiting } from './waiting.js';

/**
 * With `shortest`, the search is breadth first, and finds a counterexample with the fewest actions. Otherwise it
 * expands states in the order of their progress, which needs the fewest expansions. It gives up after `statesMax`
 * states. The result has the search's figures, `complete` if no state was omitted, and the `violation` with its `path`
 * if there is one.
 */
export function search(model, { shortest = false, statesMax = Infinity } = {}) {
  const states = new States(HEADER, shortest);
  const waiting = new Waiting();
  const wait = (reached) => waiting.add(shortest ? reached.depth : model.progressOf(reached.state), reached);
  const first = { state: model.start(), depth: 0 };
  states.add(first);
  wait(first);
  const figures = { expanded: 0, transitions: 0, depth: 0 };
  let found;
  while (found === undefined && figures.expanded < statesMax) {
    const reached = waiting.next();
    if (reached === undefined) break;
    if (reached.covered) continue;
    figures.expanded += 1;
    figures.depth = Math.max(figures.depth, reached.depth);
    let place = 0;
    model.expand(reached.state, (state, violation) => {
      figures.transitions += 1;
      const after = { parent: reached, place, depth: reached.depth + 1, state };
      if (violation !== undefined) found ??= { ...after, violation };
      else if (states.add(after)) wait(after);
      place += 1;
    });
    // Free the state. A path is reconstructed from the indexes of its actions.
    reached.state = undefined;
  }
  const complete = found === undefined && figures.expanded < statesMax;
  const all = { ...figures, ...states.figures, ...model.figures, complete };
  return found === undefined ? all : { ...all, violation: found.violation, path: pathTo(model, found) };
}

/**
 * Replays the actions that led to the violation, to describe them. It includes a delivery that changes no replica if a
 * message that it causes is delivered later.
 */
function pathTo(model, found) {
  const places = [];
  for (let at = found; at.parent !== undefined; at = at.parent) places.unshift(at.place);
  const actions = [];
  let state = model.start();
  for (const wanted of places) {
    let place = 0;
    model.expand(state, (reached, _, action) => {
      if (place === wanted) {
        actions.push(action, ...(action.repeated ?? []));
        state = reached;
      }
      place += 1;
    });
  }
  const delivered = new Set();
  return actions
    .reverse()
    .filter(({ news, message }) => {
      const counts = news?.some((each) => delivered.has(each)) ?? true;
      if (counts && message !== undefined) delivered.add(message);
      return counts;
    })
    .reverse()
    .map((action) => model.describe(action));
}
