/**
 * Usage: unclosed.js LOCATION [SERVER_PID]. Does each kind of work with a client that it never closes, and prints the
 * names of the steps. Node.js exits with status 13 if the client lets it exit too early. Given a pid, the program also
 * kills that server.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { open } from 'kvorum/local';

const [location, serverPid] = process.argv.slice(2);
/** Longer than the test waits, so that no timeout ends the program. */
const options = { timeoutMs: 600_000 };
const db = await open(location, options);

/** Resolves only if something else keeps the process alive. */
const survive = () => delay(20, undefined, { ref: false });

const steps = {
  async calls() {
    await db.put('city', 'Lund');
    await db.namespace('shop/').put('city', 'Lund');
    await db.transaction(survive);
  },
  async 'an abandoned scan'() {
    await db.scan().next();
  },
  async watch() {
    const watch = db.namespace('shop/').watch({ prefix: '' });
    await survive();
    await watch.close();
  },
  async mirror() {
    const mirror = await db.mirror('');
    await survive();
    await mirror.close();
  },
  async status() {
    const events = db.status();
    await survive();
    await events.return();
  },
  async lease() {
    const lease = await db.lease({ ttlMs: 60_000 });
    await survive();
    await lease[Symbol.asyncDispose]();
  },
  async 'a lease that is not renewed'() {
    await db.lease({ ttlMs: 600_000, renew: false });
  },
  async lock() {
    const held = await db.mutex('job').acquire();
    await survive();
    await held.release();
  },
  async 'close with a lock, and with a call that never ends'() {
    const other = await open(location, options);
    await other.mutex('job').acquire();
    await new Promise((onStarted) => {
      const body = () => new Promise(() => onStarted());
      other.transaction(body).catch(() => undefined);
    });
    await other.close({ timeoutMs: 20 });
  },
  async outage() {
    if (serverPid === undefined) return;
    process.kill(Number(serverPid), 'SIGKILL');
    // A directory's server is restarted. That of a URL stays down.
    if (location.includes('://')) await db.get('city', { timeoutMs: 500 }).catch(() => undefined);
    else await db.put('city', 'Ystad');
  },
};

for (const [name, step] of Object.entries(steps)) {
  await step();
  process.stdout.write(`${name}\n`);
}
