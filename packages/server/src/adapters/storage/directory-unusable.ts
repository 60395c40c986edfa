/** The directory cannot hold a node's data; the message says what to do. */
export class DirectoryUnusable extends Error {
  override readonly name = 'DirectoryUnusable';
}
