/**
 * Preloaded into a process in place of a container's hostname and DNS. Only the names in VIRTUAL_HOST resolve, all to
 * loopback addresses. `listen` resolves its address too, so a server that asks for 0.0.0.0 binds its own loopback
 * address.
 */
import dns from 'node:dns';
import os from 'node:os';

const { hostname, addresses } = JSON.parse(process.env.VIRTUAL_HOST);
const { lookup } = dns;

os.hostname = () => hostname;
dns.lookup = (name, ...rest) => {
  if (Object.hasOwn(addresses, name)) return lookup(addresses[name], ...rest);
  setImmediate(
    rest.at(-1),
    Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND', syscall: 'getaddrinfo' }),
  );
};
