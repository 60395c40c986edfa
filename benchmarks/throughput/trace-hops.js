/**
 * Loaded into a process before its program (`node --import`), this notes when bytes come from others, when they leave,
 * and when a write to a file begins and ends. At the end of the process the notes are in the file that BENCH_TRACE
 * names. The program does not know of it.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';

/** Older ones are forgotten. */
const NOTES_MAX = 200_000;
const notes = [];

/** `socket`: over which connection; its ports tell which, and the other end has the same two. */
function note(what, socket) {
  if (notes.length === NOTES_MAX) notes.splice(0, NOTES_MAX / 2);
  // The clock is the same for all processes of a machine.
  notes.push({ what, us: Number(process.hrtime.bigint()) / 1000, here: socket?.localPort, there: socket?.remotePort });
}

for (const name of ['_write', '_writev']) {
  const send = Socket.prototype[name];
  Socket.prototype[name] = function (...args) {
    note('sent', this);
    return send.apply(this, args);
  };
}

const noting = (push) =>
  function (chunk, encoding) {
    if (chunk !== null) note('received', this);
    return push.call(this, chunk, encoding);
  };
// Kvorum's shortcut for whole messages assigns its own `push` to a socket, and bypasses the inherited one.
const inherited = noting(Socket.prototype.push);
Object.defineProperty(Socket.prototype, 'push', {
  get: () => inherited,
  set(push) {
    Object.defineProperty(this, 'push', { value: noting(push) });
  },
});

const { write } = fs;
fs.write = (...args) => {
  const done = args.pop();
  note('write');
  write(...args, (...results) => {
    note('written');
    done(...results);
  });
};
syncBuiltinESMExports();

process.on('exit', () => fs.writeFileSync(process.env.BENCH_TRACE, JSON.stringify(notes)));
