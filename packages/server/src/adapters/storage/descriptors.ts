/**
 * Whether the process (EMFILE) or the system (ENFILE) has run out of file descriptors, which says nothing about the
 * file.
 */
export function isOutOfDescriptors(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return code === 'EMFILE' || code === 'ENFILE';
}
