/** Background work that stops while the tab is hidden, so that a forgotten tab costs the cluster nothing. */

/**
 * Starts `task` whenever the page becomes visible, and aborts it when the page is hidden. Returns a function that ends
 * this.
 */
export function whileVisible(task: (signal: AbortSignal) => Promise<unknown>): () => void {
  let running: AbortController | undefined;
  const update = (): void => {
    running?.abort();
    if (document.hidden) return;
    running = new AbortController();
    void task(running.signal);
  };
  document.addEventListener('visibilitychange', update);
  update();
  return () => {
    document.removeEventListener('visibilitychange', update);
    running?.abort();
  };
}

export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
