/** Calls `each` with 0, 1, 2 and so on while `hasMore` allows it, with so many calls in flight. Returns the number of calls. */
export async function inParallel(outstanding, hasMore, each) {
  let next = 0;
  const loop = async () => {
    while (hasMore(next)) await each(next++);
  };
  await Promise.all(Array.from({ length: outstanding }, loop));
  return next;
}
