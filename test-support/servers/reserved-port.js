/** A preload that gives a server with `-p 0` the port in this module's query, as if the system had chosen it. */
import { Server } from 'node:net';

const port = Number(new URL(import.meta.url).searchParams.get('port'));
const { listen } = Server.prototype;

// The server claims its main port before any other.
Server.prototype.listen = function (options, ...rest) {
  if (options?.port !== 0) return listen.call(this, options, ...rest);
  Server.prototype.listen = listen;
  return listen.call(this, { ...options, port }, ...rest);
};
