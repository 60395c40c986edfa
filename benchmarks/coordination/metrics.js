/** Reads the metrics of Kvorum's servers. */

/** For each server, the sum of the series whose name and labels match the pattern. */
export function metricOf(servers, pattern) {
  const series = new RegExp(`^kvorum_${pattern} (.*)$`, 'gm');
  return Promise.all(
    servers.map(async (server) => {
      const text = await (await fetch(`http://${server}/metrics`)).text();
      return [...text.matchAll(series)].reduce((sum, [, value]) => sum + Number(value), 0);
    }),
  );
}

/** Elections so far, without the transfers of leadership to a preferred leader. */
export async function electionsOf(servers) {
  const counts = await metricOf(servers, 'elections_started_total\\{cause="(?!asked)[^"]*"\\}');
  return counts.reduce((a, b) => a + b);
}
