/** The result of {@link Decompress} if the output would exceed the limit, or if the input is invalid. */
export type DecompressFailure = 'too-large' | 'corrupt';

/** Decompresses gzip into new memory, at most `bytesMax` bytes. It is injected, since the core has no zlib. */
export type Decompress = (bytes: Uint8Array, bytesMax: number) => Uint8Array | DecompressFailure;

/**
 * Compresses a message with gzip. The callback runs at once or later, and owns the chunks that it gets. The function
 * must not block the event loop, however long the message is.
 */
export type Compress = (
  chunks: readonly Uint8Array[],
  onCompressed: (compressed: readonly Uint8Array[]) => void,
) => void;
