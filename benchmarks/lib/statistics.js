/** Statistics of measurements, and the alternating turns that make two measurements comparable. */

/**
 * `share` is 0 for the minimum and 1 for the maximum. Interpolates between neighbours, and returns NaN without values.
 */
export function quantile(values, share) {
  const [sorted, rank] = [Float64Array.from(values).sort(), (values.length - 1) * share];
  const [below, above] = [sorted[Math.floor(rank)], sorted[Math.ceil(rank)]];
  return below + (above - below) * (rank % 1);
}

export function median(values) {
  return quantile(values, 0.5);
}

export function sum(values) {
  return values.reduce((total, value) => total + value, 0);
}

export function mean(values) {
  return sum(values) / values.length;
}

/**
 * Calls `measure(side, turn)` for every side in each turn, and reverses the order after each turn, so that a machine
 * whose speed drifts is as fast for one side as for the others. Returns the results of each side, by turn.
 */
export async function alternate(sides, turns, measure) {
  const results = sides.map(() => []);
  const order = [...sides.keys()];
  for (let turn = 0; turn < turns; turn += 1, order.reverse())
    for (const index of order) results[index].push(await measure(sides[index], turn));
  return results;
}

/** The median over the turns of each numeric figure. */
export function medians(turns) {
  const figures = Object.keys(turns[0]).filter((figure) => typeof turns[0][figure] !== 'object');
  return Object.fromEntries(figures.map((figure) => [figure, median(turns.map((turn) => turn[figure]))]));
}

/** One side's figure divided by another's, within each turn. */
export function ratios(turns, otherTurns, figure = 'perSecond') {
  return turns.map((turn, index) => turn[figure] / otherTurns[index][figure]);
}
