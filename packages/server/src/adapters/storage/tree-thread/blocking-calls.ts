/**
 * File system calls that block the calling thread. The thread pool of libuv has four threads for the whole process, and
 * a WAL write must never queue behind the writes and fsyncs of tables. Each call first yields to the event loop, so
 * that flushes, compactions and messages take turns.
 */
import * as fs from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import type { FileCalls, OpenFile } from '../file-calls.ts';

async function afterYield<Result>(call: () => Result): Promise<Result> {
  await setImmediate();
  return call();
}

export const blockingCalls: FileCalls = {
  open: (file, flags, mode) => afterYield(() => fileOf(fs.openSync(file, flags, mode))),
  readdir: (directory) => afterYield(() => fs.readdirSync(directory)),
  rename: (from, to) => afterYield(() => fs.renameSync(from, to)),
  stat: (file) => afterYield(() => fs.statSync(file)),
  truncate: (file, bytes) => afterYield(() => fs.truncateSync(file, bytes)),
  unlink: (file) => afterYield(() => fs.unlinkSync(file)),
  write: ({ fd }, bytes, position) => afterYield(() => fs.writeSync(fd, bytes, 0, bytes.length, position)),
  close: fs.closeSync,
};

function fileOf(descriptor: number): OpenFile {
  const file = {
    fd: descriptor,
    read: (into: Buffer, offset: number, length: number, position: number) =>
      afterYield(() => ({ bytesRead: fs.readSync(file.fd, into, offset, length, position) })),
    datasync: () => afterYield(() => fs.fdatasyncSync(file.fd)),
    sync: () => afterYield(() => fs.fsyncSync(file.fd)),
    truncate: () => afterYield(() => fs.ftruncateSync(file.fd)),
    // Like a FileHandle, it may be closed twice. By then the descriptor may be that of another file.
    close: () =>
      afterYield(() => {
        if (file.fd < 0) return;
        file.fd = -1;
        fs.closeSync(descriptor);
      }),
  };
  return file;
}
