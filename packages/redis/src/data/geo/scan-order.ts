/**
 * The order of a search without ASC or DESC. Redis promises none, but programs and their tests rely on the one that it
 * has: it lists a square of cells around the centre, and then the eight neighbouring squares, each by score. Scores in
 * none of those squares come last here. Stateless.
 */
import { boundsOf, cellOf, GRID_BITS, interleave, SCORE_END, scoreAt } from './geohash.ts';
import type { Area } from './sphere.ts';
import { EARTH_RADIUS, RADIANS_PER_DEGREE } from './sphere.ts';

/** Half the equator in the Mercator projection, in metres. */
const MERCATOR_MAX = 20037726.37;
/** The steps to the east and the north, in Redis's order. */
// prettier-ignore
const NEIGHBOURS = [[0, 0], [0, 1], [0, -1], [1, 0], [-1, 0], [1, 1], [-1, 1], [1, -1], [-1, -1]] as const;

/** Returns a function that gives the earliest place in the order that a score from `low` to `high` can have. */
export function scanOrderOf(area: Area): (low: number, high: number) => number {
  const estimate = 2 ** (GRID_BITS - levelOf(area));
  const isLargest = estimate === 2 ** (GRID_BITS - 1);
  const side = isLargest || reachesEdges(area, estimate) ? estimate : 2 * estimate;
  const starts = squaresAround(area, side);
  const scores = side * side;
  return (low, high) => {
    const place = starts.findIndex((start) => low < start + scores && high >= start);
    const start = starts[place];
    return start === undefined ? starts.length + low / SCORE_END : place + Math.max(0, low - start) / scores;
  };
}

/** How often Redis halves the grid to get a square for the area. Squares are narrower towards the poles. */
function levelOf(area: Area): number {
  const reach = area.type === 'circle' ? area.radius : Math.hypot(area.width, area.height) / 2;
  const latitude = Math.abs(area.centre.latitude);
  const level = Math.ceil(Math.log2(MERCATOR_MAX / reach)) - 1 - Number(latitude > 66) - Number(latitude > 80);
  return Math.max(1, Math.min(GRID_BITS, level));
}

/** The lowest score of each of the nine squares. The grid wraps around in both directions. */
function squaresAround({ centre }: Area, side: number): number[] {
  const [column, row] = cellOf(scoreAt(centre));
  const moved = (index: number, steps: number): number => {
    const start = index - (index % side);
    return steps === 0 ? start : (start + steps * side) & (2 ** GRID_BITS - 1);
  };
  return NEIGHBOURS.map(([east, north]) => interleave(moved(column, east), moved(row, north)));
}

/** Whether the neighbouring squares reach the four edges of the area, as Redis estimates them. */
function reachesEdges(area: Area, side: number): boolean {
  const { longitude, latitude } = area.centre;
  const [halfWidth, halfHeight] =
    area.type === 'circle' ? [area.radius, area.radius] : [area.width / 2, area.height / 2];
  const along = halfHeight / EARTH_RADIUS / RADIANS_PER_DEGREE;
  const nearestToPole = (Math.abs(latitude) + along) * RADIANS_PER_DEGREE;
  const across = halfWidth / EARTH_RADIUS / Math.cos(nearestToPole) / RADIANS_PER_DEGREE;
  const [, north, south, east, west] = squaresAround(area, side) as [number, number, number, number, number];
  return (
    boundsOf(north, side).north >= latitude + along &&
    boundsOf(south, side).south <= latitude - along &&
    boundsOf(east, side).east >= longitude + across &&
    boundsOf(west, side).west <= longitude - across
  );
}
