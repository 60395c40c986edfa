/** Distances in metres on Redis's spherical Earth, and the areas that a search covers. Stateless. */
import type { Bounds, Position } from './geohash.ts';

/** The sizes are in metres. A box follows the meridian of its centre, and has its width at every latitude. */
export type Area =
  | { readonly type: 'circle'; readonly centre: Position; readonly radius: number }
  | { readonly type: 'box'; readonly centre: Position; readonly width: number; readonly height: number };

export const EARTH_RADIUS = 6372797.560856;
export const RADIANS_PER_DEGREE = Math.PI / 180;

/** Exceeds the rounding error of a distance, which is largest between antipodes. */
const ROUNDING_METRES = 1;

/** The haversine formula, in the order of Redis's operations, so that both round alike. */
export function distanceBetween(a: Position, b: Position): number {
  const [latitudeA, latitudeB] = [radians(a.latitude), radians(b.latitude)];
  const across = Math.sin((radians(b.longitude) - radians(a.longitude)) / 2);
  if (across === 0) return EARTH_RADIUS * Math.abs(latitudeB - latitudeA);
  const along = Math.sin((latitudeB - latitudeA) / 2);
  return arcOf(along * along + Math.cos(latitudeA) * Math.cos(latitudeB) * across * across);
}

/** Returns the position's distance from the centre; undefined if it lies outside the area. */
export function distanceWithin(area: Area, position: Position): number | undefined {
  const { centre } = area;
  if (area.type === 'circle') {
    const distance = distanceBetween(centre, position);
    return distance <= area.radius ? distance : undefined;
  }
  const onMeridian = { longitude: centre.longitude, latitude: position.latitude };
  const isInside =
    distanceBetween(centre, onMeridian) <= area.height / 2 && distanceBetween(position, onMeridian) <= area.width / 2;
  return isInside ? distanceBetween(centre, position) : undefined;
}

/** False only if no position within the bounds lies in the area. */
export function mayOverlap(area: Area, bounds: Bounds): boolean {
  const { centre } = area;
  if (area.type === 'circle') return distanceAtLeast(centre, bounds) <= area.radius;
  const alongMeridian = EARTH_RADIUS * latitudeGap(centre, bounds);
  const fromMeridian = arcOf(leastCosine(bounds) ** 2 * haversine(longitudeGap(centre, bounds)));
  return alongMeridian - ROUNDING_METRES <= area.height / 2 && fromMeridian - ROUNDING_METRES <= area.width / 2;
}

/** No position within the bounds is nearer to `from`. */
export function distanceAtLeast(from: Position, bounds: Bounds): number {
  const across = Math.cos(radians(from.latitude)) * leastCosine(bounds) * haversine(longitudeGap(from, bounds));
  return arcOf(haversine(latitudeGap(from, bounds)) + across) - ROUNDING_METRES;
}

/** No position within the bounds is farther from `from`. */
export function distanceAtMost({ longitude, latitude }: Position, bounds: Bounds): number {
  const { south, north } = bounds;
  const opposite = { longitude: longitude > 0 ? longitude - 180 : longitude + 180, latitude };
  const greatestCosine = Math.cos(radians(Math.max(0, south, -north)));
  const across = Math.cos(radians(latitude)) * greatestCosine * haversine(Math.PI - longitudeGap(opposite, bounds));
  return arcOf(haversine(radians(Math.max(north - latitude, latitude - south))) + across) + ROUNDING_METRES;
}

function latitudeGap({ latitude }: Position, { south, north }: Bounds): number {
  return radians(Math.max(0, south - latitude, latitude - north));
}

/** The shorter way may cross the date line. */
function longitudeGap({ longitude }: Position, { west, east }: Bounds): number {
  const direct = Math.max(0, west - longitude, longitude - east);
  return radians(Math.min(direct, 360 - direct - (east - west)));
}

function leastCosine({ south, north }: Bounds): number {
  return Math.cos(radians(Math.max(-south, north)));
}

function radians(degrees: number): number {
  return degrees * RADIANS_PER_DEGREE;
}

function haversine(angle: number): number {
  return Math.sin(angle / 2) ** 2;
}

function arcOf(haversineOfAngle: number): number {
  return 2 * EARTH_RADIUS * Math.asin(Math.min(1, Math.sqrt(haversineOfAngle)));
}
