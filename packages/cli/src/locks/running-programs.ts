/** The programs that `lock` and `elect` run in this process. State: the runs that have not ended. */

const running = new Set<Promise<number>>();

export function trackProgram(run: Promise<number>): Promise<number> {
  running.add(run);
  return run.finally(() => running.delete(run));
}

/** Waits for the programs that run now. @internal */
export async function programsEnded(): Promise<void> {
  await Promise.allSettled(running);
}
