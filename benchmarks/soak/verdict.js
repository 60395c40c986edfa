/** Judges whether the figures of a soak run have levelled off. */
import { median } from '../lib/statistics.js';

/** Sessions accumulate for ten minutes, and the two quarters that are compared need ten minutes each. */
export const MINUTES_MIN = 40;

/** `percent` is the allowed rise. Files and their descriptors rise and fall with each compaction. */
export const FIGURES = {
  heapMib: { title: 'Live heap MiB', percent: 2 },
  rssMib: { title: 'RSS MiB', percent: 2 },
  descriptors: { title: 'Descriptors', percent: 15 },
  files: { title: 'Files', percent: 30 },
  cpuMs: { title: 'CPU ms per visit', percent: 10 },
};

/**
 * Each of the `minutes` has its `failures` by error code, and for each figure a value per server. A figure
 * is level if, on every server, its median in the last quarter exceeds that in the third by at most its `percent`.
 * Returns the `trends` of the figures, and the `problems` that fail the run.
 */
export function verdictOf(minutes) {
  const isLongEnough = minutes.length >= MINUTES_MIN;
  const trends = isLongEnough ? Object.keys(FIGURES).map((figure) => trendOf(figure, minutes)) : [];
  const problems = trends.filter(({ isLevel }) => !isLevel).map(({ title }) => `"${title}" still rises.`);
  if (!isLongEnough) problems.push(`A verdict needs at least ${MINUTES_MIN} minutes.`);
  if (minutes.some(({ failures }) => Object.keys(failures).length > 0)) problems.push('Some visits failed.');
  return { trends, problems };
}

function trendOf(figure, minutes) {
  const { title, percent } = FIGURES[figure];
  const samples = minutes.map((minute) => minute[figure]);
  const length = Math.floor(samples.length / 4);
  const medians = [4, 3, 2, 1].map((fromEnd) => mediansByServer(samples.slice(-fromEnd * length).slice(0, length)));
  const [third, last] = medians.slice(-2);
  const isLevel = last.every((value, server) => value <= third[server] * (1 + percent / 100));
  return { title, percent, medians, isLevel };
}

function mediansByServer(samples) {
  return samples[0].map((_, server) => median(samples.map((values) => values[server])));
}
