/**
 * The clusters of the coordination benchmark, and their load generators. A generator is a process that reads a load as a line of JSON
 * and answers with a line of JSON; kvorum-load.js and etcd-load.go implement the same loads.
 */
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { startServer, stopServers } from '../processes.js';
import * as etcd from '../stores/etcd.js';
import * as kvorum from '../stores/kvorum.js';

const NODES = 3;

export async function startKvorum(directory, partitions) {
  const store = await kvorum.start(directory, { nodes: NODES, partitions });
  const [{ name, servers }] = store.clients;
  const generator = fileURLToPath(new URL('kvorum-load.js', import.meta.url));
  return { ...withSides(store, [startSide(name, process.execPath, [generator, servers.join()])]), servers };
}

/** etcd is loaded in two ways, because either can be faster: through all members, and through its leader alone. */
export async function startEtcd(directory) {
  const program = await etcd.buildGoProgram(new URL('etcd-load.go', import.meta.url), directory, 'etcd-coordination');
  if (program === undefined) throw new Error("install Go and etcd's Go sources, or use --without-etcd");
  const store = await etcd.start(directory, { nodes: NODES });
  const inGo = store.clients.filter((client) => client.program !== undefined);
  return withSides(
    store,
    inGo.map(({ name, servers }) => startSide(name, program, [servers.join()])),
  );
}

function withSides(store, sides) {
  const stop = async () => {
    await stopServers(sides.map(({ child }) => child));
    await store.stop();
  };
  return { ...store, sides, stop };
}

function startSide(name, program, args) {
  const child = startServer(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const run = async (load) => {
    child.stdin.write(`${JSON.stringify(load)}\n`);
    const { done, value } = await lines.next();
    if (done) throw new Error(`the load generator of ${name} has failed`);
    return JSON.parse(value);
  };
  return { name, child, run };
}
