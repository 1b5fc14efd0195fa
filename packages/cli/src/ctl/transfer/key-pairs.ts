interface Prefixed {
  readonly prefix: Uint8Array;
}

/** Walks through the keys of two sides in their order, and pairs those that are equal after the prefixes. */
export async function* keyPairs<Entry extends { readonly key: Uint8Array }>(
  from: Prefixed,
  left: AsyncIterator<Entry, undefined>,
  to: Prefixed,
  right: AsyncIterator<Entry, undefined>,
): AsyncGenerator<[Entry | undefined, Entry | undefined]> {
  let [before, after] = [(await left.next()).value, (await right.next()).value];
  while (before !== undefined || after !== undefined) {
    const order =
      before === undefined || after === undefined
        ? Number(before === undefined) - Number(after === undefined)
        : Buffer.compare(before.key.subarray(from.prefix.length), after.key.subarray(to.prefix.length));
    yield [order <= 0 ? before : undefined, order >= 0 ? after : undefined];
    if (order <= 0) before = (await left.next()).value;
    if (order >= 0) after = (await right.next()).value;
  }
}
