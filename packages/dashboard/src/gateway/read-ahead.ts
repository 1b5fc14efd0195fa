/**
 * Reads a source while the caller is busy, and yields all items that have arrived since the last batch. An error of the
 * source follows the items before it. A caller that stops early must also end the source.
 * @param sizeMax the reading pauses while the waiting items have this size
 */
export async function* readAhead<Item>(
  source: AsyncIterable<Item>,
  sizeOf: (item: Item) => number,
  sizeMax: number,
): AsyncGenerator<readonly Item[], void, undefined> {
  const waiting: Item[] = [];
  let size = 0;
  let isOver = false;
  let arrived = Promise.withResolvers<void>();
  let taken = Promise.withResolvers<void>();
  const read = async () => {
    for await (const item of source) {
      waiting.push(item);
      size += sizeOf(item);
      arrived.resolve();
      if (size >= sizeMax && !isOver) await taken.promise;
      if (isOver) return;
    }
  };
  const finish = () => {
    isOver = true;
    arrived.resolve();
    taken.resolve();
  };
  const reading = read();
  reading.then(finish, finish);
  try {
    while (waiting.length > 0 || !isOver) {
      arrived = Promise.withResolvers();
      if (waiting.length === 0) {
        await arrived.promise;
        continue;
      }
      size = 0;
      taken.resolve();
      taken = Promise.withResolvers();
      yield waiting.splice(0);
    }
    await reading;
  } finally {
    finish();
  }
}
