/** Repeats each step on its own until `work` has ended. An error of a step fails the call after the work. */
export async function repeatDuring(
  steps: readonly (() => Promise<unknown>)[],
  work: () => Promise<void>,
): Promise<void> {
  let isOver = false;
  const repeat = async (step: () => Promise<unknown>) => {
    while (!isOver) await step();
  };
  const results = await Promise.allSettled([
    work().finally(() => {
      isOver = true;
    }),
    ...steps.map(repeat),
  ]);
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}
