/** Returns a condition for the scheduler that holds once `work` has resolved. */
export function hasResolved(work: Promise<unknown>): () => boolean {
  let isResolved = false;
  void work.then(() => {
    isResolved = true;
  });
  return () => isResolved;
}
