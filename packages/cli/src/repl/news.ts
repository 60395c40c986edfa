/**
 * Runs `work`, and shows each notification from `news` as it arrives, until the work ends.
 */
export async function withNews<T>(
  news: AsyncIterableIterator<string> | undefined,
  show: (line: string) => void,
  work: () => Promise<T>,
): Promise<T> {
  if (news === undefined) return work();
  const shown = (async () => {
    for await (const line of news) show(line);
  })();
  try {
    return await work();
  } finally {
    await news.return?.();
    await shown;
  }
}
