/**
 * Runs `work`, and shows each notification from `news` as it arrives, until the work ends.
 */
export async function withNews<T>(
  news: AsyncIterableIterator<string> | undefined,
  show: (line: string) => void,
  work: () => Promise<T>,
): Promise<T> {
  if (news === undefined) return work();
  const showAll = async (): Promise<void> => {
    for await (const line of news) show(line);
  };
  const allShown = showAll();
  try {
    return await work();
  } finally {
    await news.return?.();
    await allShown;
  }
}
