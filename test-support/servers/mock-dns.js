/**
 * Preloaded into a server: resolves names that end in `.test` to the loopback address without asking a DNS server. Like
 * libuv, it runs two lookups at a time. The query of the import URL has `delayMs`, and `dead`, a directory: a name that
 * has a file there never resolves. A name that ends in `.invalid` does not exist. With `records`, a file, `peers.test`
 * has the addresses that the file lists at each lookup.
 */
import dns from 'node:dns';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import path from 'node:path';

const settings = new URL(import.meta.url).searchParams;
const systemLookup = dns.lookup;
const queue = [];
let freeSlots = 2;

dns.lookup = (host, ...rest) => {
  const isListed = host === 'peers.test' && settings.has('records');
  const records = isListed ? (readFileSync(settings.get('records'), 'utf8').match(/\S+/g) ?? []) : [];
  if (records.length > 0) {
    const found = records.map((address) => ({ address, family: isIP(address) }));
    return process.nextTick(rest.at(-1), null, found);
  }
  if (isListed || host.endsWith('.invalid')) {
    const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), {
      code: 'ENOTFOUND',
      syscall: 'getaddrinfo',
      hostname: host,
    });
    return process.nextTick(rest.at(-1), error);
  }
  if (!host.endsWith('.test')) return systemLookup(host, ...rest);
  queue.push({ host, rest });
  runQueued();
};

function runQueued() {
  for (; freeSlots > 0 && queue.length > 0; freeSlots -= 1) {
    const { host, rest } = queue.shift();
    if (settings.has('dead') && existsSync(path.join(settings.get('dead'), host))) continue;
    const finish = () => {
      freeSlots += 1;
      systemLookup('127.0.0.1', ...rest);
      runQueued();
    };
    setTimeout(finish, Number(settings.get('delayMs')));
  }
}
