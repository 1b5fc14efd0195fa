/**
 * Yields the content of a write. When `signal` aborts, it throws the reason at once, even while the source has nothing
 * to yield. It tells the source to stop if the write ends early.
 */
export async function* chunksOf(
  content: Uint8Array | AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  if (ArrayBuffer.isView(content)) return yield content;
  const source = content[Symbol.asyncIterator]();
  try {
    for (;;) {
      const next = await unlessAborted(() => source.next(), signal);
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    // A generator that waits for data answers only after the data has come, so this must not wait for it.
    source.return?.().catch(() => {});
  }
}

/** `Promise.race()` with a long-lived promise would keep every chunk in memory. */
function unlessAborted<T>(start: () => Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = (): void => reject(signal.reason);
    signal.addEventListener('abort', abort);
    start()
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', abort));
  });
}
