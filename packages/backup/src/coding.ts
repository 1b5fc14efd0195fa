import type { SnapshotFileDeps } from '@quorate/storage';

/** Transforms a stream. Errors of the source pass unchanged. */
export type Transform = (chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>) => AsyncIterable<Uint8Array>;

export interface Encoding extends Pick<SnapshotFileDeps, 'sha256'> {
  readonly compress: (block: Uint8Array) => Promise<Uint8Array>;
  /** Identifies the public keys. It is empty if `encrypt` changes nothing. */
  readonly keys: string;
  readonly encrypt: Transform;
}

export interface Decoding extends Pick<SnapshotFileDeps, 'sha256'> {
  readonly decompress: (block: Uint8Array) => Promise<Uint8Array>;
  /** @throws CodedError backup/key if no secret key fits, backup/damaged */
  readonly decrypt: (name: string) => Transform;
}
