/**
 * Redis's scores for positions. A grid of 2^26 by 2^26 cells covers the Earth except for the polar caps. A score
 * interleaves the bits of a cell's column and row, so each aligned square of cells has one range of scores. Stateless.
 */

export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

/** A rectangle in degrees. It does not cross the date line. */
export interface Bounds {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

export const LONGITUDE_MAX = 180;
/** The limit of the Web Mercator projection. */
export const LATITUDE_MAX = 85.05112878;
export const GRID_BITS = 26;
/** Exceeds the score of every position. One on the eastern or northern limit lies just outside the grid. */
export const SCORE_END = 4 ** (GRID_BITS + 1);

const GRID_CELLS = 2 ** GRID_BITS;
const BASE_32 = '0123456789bcdefghjkmnpqrstuvwxyz';

export function scoreAt(position: Position): number {
  return interleave(...cellAt(position, LATITUDE_MAX));
}

/** Returns the centre of the score's cell. Of a score from ZADD, the lowest 64 bits of the whole part count. */
export function positionOf(score: number): Position {
  const [column, row] = cellOf(score);
  const centre = (index: number, limit: number): number =>
    clamp((edgeAt(index, limit) + edgeAt((index + 1) >>> 0, limit)) / 2, limit);
  return { longitude: centre(column, LONGITUDE_MAX), latitude: centre(row, LATITUDE_MAX) };
}

/** The bounds of the square of `side` by `side` cells whose lowest score is `score`. */
export function boundsOf(score: number, side: number): Bounds {
  const [column, row] = cellOf(score);
  const edge = (index: number, limit: number): number => clamp(edgeAt(index, limit), limit);
  return {
    west: edge(column, LONGITUDE_MAX),
    east: edge(column + side, LONGITUDE_MAX),
    south: edge(row, LATITUDE_MAX),
    north: edge(row + side, LATITUDE_MAX),
  };
}

/** The standard geohash, whose grid reaches the poles. Redis gives ten characters, and appends a zero. */
export function geohashOf(position: Position): string {
  const [column, row] = cellAt(position, 90);
  const bits = interleave(column % GRID_CELLS, row);
  const characterAt = (_: unknown, at: number) => BASE_32.charAt(Math.floor(bits / 2 ** (47 - 5 * at)) % 32);
  return `${Array.from({ length: 10 }, characterAt).join('')}0`;
}

/** The score of a cell. */
export function interleave(column: number, row: number): number {
  const half = (shift: number): number => ((spread(column >>> shift) << 1) | spread(row >>> shift)) >>> 0;
  return half(16) * 2 ** 32 + half(0);
}

export function cellOf(score: number): [column: number, row: number] {
  const whole = Math.trunc(score);
  const [high, low] = [Math.floor(whole / 2 ** 32), whole];
  return [gather(high >>> 1) * 2 ** 16 + gather(low >>> 1), gather(high) * 2 ** 16 + gather(low)];
}

function cellAt({ longitude, latitude }: Position, latitudeMax: number): [column: number, row: number] {
  const indexAt = (degrees: number, limit: number): number =>
    Math.floor(((degrees + limit) / (2 * limit)) * GRID_CELLS);
  return [indexAt(longitude, LONGITUDE_MAX), indexAt(latitude, latitudeMax)];
}

function edgeAt(index: number, limit: number): number {
  return -limit + (index / GRID_CELLS) * (2 * limit);
}

function clamp(degrees: number, limit: number): number {
  return Math.max(-limit, Math.min(limit, degrees));
}

/** Moves the lowest 16 bits to the even places of 32. */
function spread(value: number): number {
  let bits = value & 0xffff;
  bits = (bits | (bits << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The inverse of `spread`. It ignores the odd places. */
function gather(value: number): number {
  let bits = value & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}
