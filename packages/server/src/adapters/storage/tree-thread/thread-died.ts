/**
 * The thread that writes the state tree has ended unexpectedly. The files are in the same state as after a crash of the
 * process.
 */
export class ThreadDied extends Error {
  override readonly name = 'ThreadDied';

  /** `reason` is the value that the thread threw, or its exit code. */
  constructor(reason: unknown) {
    const { cause, remedy } = explain(reason);
    super(`the storage thread ${cause}; every acknowledged write is on disk. ${remedy}`, { cause: reason });
  }

  get causeStack(): string | undefined {
    return this.cause instanceof Error ? this.cause.stack : undefined;
  }
}

function explain(reason: unknown): { cause: string; remedy: string } {
  const report = 'Start the node again, and please report this with the output of --log-level debug';
  if (typeof reason === 'number') return { cause: `exited with code ${reason}`, remedy: report };
  const error: NodeJS.ErrnoException = reason instanceof Error ? reason : new Error(String(reason));
  const [message] = error.message.split('\n');
  switch (error.code) {
    case 'ERR_WORKER_OUT_OF_MEMORY':
      return { cause: 'ran out of memory', remedy: 'Raise --max-old-space-size in NODE_OPTIONS, and start again' };
    case 'ERR_WORKER_INIT_FAILED':
      return {
        cause: `could not start (${message})`,
        remedy: 'Raise the limits on open files and threads (ulimit -n, ulimit -u), and start again',
      };
    case 'ENOENT':
      return {
        cause: `could not start (${message})`,
        remedy: 'Install Kvorum again, or run "npm run build" in a checkout',
      };
    default:
      return { cause: `failed (${message})`, remedy: report };
  }
}
