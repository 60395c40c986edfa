/**
 * Where the time of a lone put goes: `npm run bench -- --trace-requests`. Three servers and a client note every frame
 * and every write (trace-hops.js); of each put the way that decided it is put together from that: to the leader, to the
 * follower that answered first, and back.
 */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { Driver } from '../lib/driver.js';
import { temporaryDirectory } from '../lib/processes.js';
import { median, quantile } from '../lib/statistics.js';
import { show, table } from '../lib/table.js';
import { start } from '../stores/kvorum.js';

const HOPS = [
  ['the put is on its way to the leader', 'asked', 'taken'],
  ['the leader makes an entry of it', 'taken', 'proposed'],
  ['the entry is on its way to the follower', 'proposed', 'heard'],
  ['the follower accepts it', 'heard', 'writes'],
  ['the follower has it on disk', 'writes', 'wrote'],
  ['the follower answers', 'wrote', 'accepts'],
  ['its answer is on its way', 'accepts', 'decided'],
  ['the leader decides, applies and answers', 'decided', 'answered'],
  ['the answer is on its way to the client', 'answered', 'told'],
  ['all of it', 'asked', 'told'],
  ['meanwhile the leader has the entry on disk, after', 'taken', 'leaderWrote'],
];

/** Prints the duration of each hop. */
export async function traceRequests({ partitions, valueBytes, keys, warmUpMs, ms }) {
  const traces = temporaryDirectory();
  const traced = (name) => ({
    NODE_OPTIONS: `--import ${new URL('trace-hops.js', import.meta.url)}`,
    BENCH_TRACE: path.join(traces, name),
  });
  const store = await start({ partitions, environmentOf: (index) => traced(`server-${index + 1}`) });
  const driver = new Driver(store, { environment: traced('client') });
  const load = { operation: 'put', outstanding: 1, keys, valueBytes };
  await driver.run({ ...load, ms: warmUpMs });
  const startUs = Number(process.hrtime.bigint()) / 1000;
  await driver.run({ ...load, ms });
  // The processes write their notes when they exit, which all do on SIGTERM.
  await Driver.stop([driver], 'SIGTERM');
  const notes = readdirSync(traces).flatMap((name) =>
    JSON.parse(readFileSync(path.join(traces, name), 'utf8')).map((note) => ({ ...note, process: name })),
  );
  const puts = wholePuts(notes.filter(({ us }) => us >= startUs).sort((a, b) => a.us - b.us));
  const row = table([`Of ${show(puts.length)} sequential puts`, 'p50 µs', 'p90 µs']);
  for (const [hop, from, to] of HOPS) {
    const tookUs = puts.map((put) => put[to] - put[from]);
    row(hop, median(tookUs), quantile(tookUs, 0.9));
  }
}

/** When each put came to each place. Those that something else came in between of are left out. */
function wholePuts(notes) {
  const owner = new Map(notes.map(({ here, there, process }) => [`${here} ${there}`, process]));
  const other = ({ here, there }) => owner.get(`${there} ${here}`);
  /**
   * The first place from that one on where the process notes such a thing, of its connection to `end` if that is given.
   */
  const find = (from, process, what, end) => {
    for (let place = from; place < notes.length; place += 1) {
      const note = notes[place];
      if (note.process === process && note.what === what && (end === undefined || other(note) === end)) return place;
    }
    return notes.length;
  };
  const puts = [];
  for (let place = 0; place < notes.length; place += 1) {
    if (notes[place].process !== 'client' || notes[place].what !== 'sent') continue;
    const leader = other(notes[place]);
    const told = find(place, 'client', 'received', leader);
    const taken = find(place, leader, 'received', 'client');
    const leaderWrote = find(taken, leader, 'written');
    const followers = ['server-1', 'server-2', 'server-3'].filter((server) => server !== leader);
    const [fastest] = followers
      .map((follower) => {
        const proposed = find(taken, leader, 'sent', follower);
        const heard = find(proposed, follower, 'received', leader);
        const writes = find(heard, follower, 'write');
        const wrote = find(writes, follower, 'written');
        const accepts = find(wrote, follower, 'sent', leader);
        const decided = find(accepts, leader, 'received', follower);
        return { proposed, heard, writes, wrote, accepts, decided, answered: find(decided, leader, 'sent', 'client') };
      })
      .sort((a, b) => a.decided - b.decided);
    const put = { asked: place, taken, leaderWrote, ...fastest, told };
    if (leaderWrote > told || fastest.answered > told || told === notes.length) continue;
    puts.push(Object.fromEntries(Object.entries(put).map(([name, at]) => [name, notes[at].us])));
  }
  return puts;
}
