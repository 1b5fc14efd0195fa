// Finds the mutations that a slow command detects. Most of them survive, so several share one run.

/** `command` is the shortest known command that shows the failure. */
export interface Failure<Command> {
  text: string;
  command: Command;
}

/**
 * Returns the detected mutations with their failures. A failure counts only if it happens with that mutation alone,
 * and does not happen without a mutation.
 */
export async function sift<Mutation, Command>(
  group: readonly Mutation[],
  command: Command,
  run: (mutations: readonly Mutation[], command: Command) => Promise<Failure<Command> | undefined>,
): Promise<[Mutation, string][]> {
  const failure = group.length === 0 ? undefined : await run(group, command);
  if (failure === undefined) return [];
  let suspects = group;
  while (suspects.length > 1) {
    const [first, second] = halvesOf(suspects);
    suspects = (await run(first, failure.command)) === undefined ? second : first;
  }
  const own = await run(suspects, failure.command);
  if (own === undefined) {
    // The failure needs several mutations, or was chance.
    if (group.length === 1) return [];
    const [first, second] = halvesOf(group);
    return [...(await sift(first, command, run)), ...(await sift(second, command, run))];
  }
  const control = await run([], own.command);
  if (control !== undefined) throw new Error(`this fails without a mutation: ${control.text}`);
  const others = group.filter((one) => one !== suspects[0]);
  return [...suspects.map((one): [Mutation, string] => [one, own.text]), ...(await sift(others, command, run))];
}

const halvesOf = <Item>(items: readonly Item[]) =>
  [items.slice(0, items.length >> 1), items.slice(items.length >> 1)] as const;
