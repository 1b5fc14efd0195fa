/** Splits a response body into its lines, and omits empty lines. */
export async function* linesOf(body: ReadableStream<Uint8Array>): AsyncGenerator<string, void, undefined> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  // A line may come in many chunks. They are joined only at its end, which keeps long lines fast.
  let parts: string[] = [];
  try {
    for (;;) {
      const { done, value } = await reader.read();
      const pieces = decoder.decode(value, { stream: !done }).split('\n');
      parts.push(pieces[0] ?? '');
      for (const piece of pieces.slice(1)) {
        const line = parts.join('');
        parts = [piece];
        if (line.trim() !== '') yield line;
      }
      if (!done) continue;
      const rest = parts.join('');
      if (rest.trim() !== '') yield rest;
      return;
    }
  } finally {
    await reader.cancel().catch(() => {});
  }
}
