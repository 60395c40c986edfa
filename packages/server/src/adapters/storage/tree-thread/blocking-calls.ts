/**
 * File system calls that block the calling thread. The thread pool of libuv has four threads for the whole process, and a WAL write must never
 * queue behind the writes and fsyncs of tables. Each call first yields to the event loop, so that flushes, compactions and messages take turns.
 */
import * as fs from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import type { FileCalls, OpenFile } from '../file-calls.ts';

async function inTurn<Result>(call: () => Result): Promise<Result> {
  await setImmediate();
  return call();
}

export const blockingCalls: FileCalls = {
  open: (file, flags, mode) => inTurn(() => fileOf(fs.openSync(file, flags, mode))),
  readdir: (directory) => inTurn(() => fs.readdirSync(directory)),
  rename: (from, to) => inTurn(() => fs.renameSync(from, to)),
  stat: (file) => inTurn(() => fs.statSync(file)),
  truncate: (file, bytes) => inTurn(() => fs.truncateSync(file, bytes)),
  unlink: (file) => inTurn(() => fs.unlinkSync(file)),
  write: ({ fd }, bytes, position) => inTurn(() => fs.writeSync(fd, bytes, 0, bytes.length, position)),
  close: fs.closeSync,
};

function fileOf(descriptor: number): OpenFile {
  const file = {
    fd: descriptor,
    read: (into: Buffer, offset: number, length: number, position: number) =>
      inTurn(() => ({ bytesRead: fs.readSync(file.fd, into, offset, length, position) })),
    datasync: () => inTurn(() => fs.fdatasyncSync(file.fd)),
    sync: () => inTurn(() => fs.fsyncSync(file.fd)),
    truncate: () => inTurn(() => fs.ftruncateSync(file.fd)),
    // Like a FileHandle, it may be closed twice. By then the descriptor may be that of another file.
    close: () =>
      inTurn(() => {
        if (file.fd < 0) return;
        file.fd = -1;
        fs.closeSync(descriptor);
      }),
  };
  return file;
}
