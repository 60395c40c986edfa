import { encodeUtf8 } from '../encoding/codec.ts';

/** The limit of macOS, which is the lowest. Node.js truncates a longer path, which then names another file. */
const PATH_BYTES_MAX = 103;

/**
 * The path at which to bind or reach the Unix socket `name` in a folder. A long path leads through an open descriptor
 * of the folder, and then exists only on Linux.
 */
export function socketPath(folder: string, folderDescriptor: number, name: string): string {
  const direct = `${folder}/${name}`;
  return encodeUtf8(direct).length <= PATH_BYTES_MAX ? direct : `/proc/self/fd/${folderDescriptor}/${name}`;
}
