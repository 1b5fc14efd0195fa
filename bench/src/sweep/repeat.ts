/** Calls `send` with each number below `count`, with a limited number of calls at a time. */
export async function repeat(count: number, send: (i: number) => Promise<unknown>, atOnce = 16): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await send(next++);
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, count) }, work));
}

export const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
