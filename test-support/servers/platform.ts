/** The platform that the tests run on, and stand-ins for the others. */

/** Where test servers listen. */
export const HOST = '127.0.0.1';

/** Has /proc and /sys. */
export const isLinux = process.platform === 'linux';

/** Has a POSIX shell, signals, FIFOs and permission bits. */
export const isPosix = process.platform !== 'win32';

/**
 * Node.js options under which a program sees that platform. As on Windows, fsync of a directory then fails for `win32`.
 */
export function asPlatform(platform: NodeJS.Platform): readonly string[] {
  const source = `
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    Object.defineProperty(process, 'platform', { value: '${platform}' });
    if (process.platform === 'win32') {
      const refuseDirectory = (fd) => {
        if (fs.fstatSync(fd).isDirectory()) throw Object.assign(new Error('EPERM: operation not permitted, fsync'), { errno: -4048, code: 'EPERM', syscall: 'fsync' });
      };
      const { fsyncSync } = fs;
      fs.fsyncSync = (fd) => (refuseDirectory(fd), fsyncSync(fd));
      const handle = await fs.promises.open(process.execPath);
      const { sync } = handle;
      Object.getPrototypeOf(handle).sync = async function () {
        refuseDirectory(this.fd);
        return sync.call(this);
      };
      await handle.close();
      syncBuiltinESMExports();
    }`;
  return ['--import', `data:text/javascript,${encodeURIComponent(source)}`];
}
