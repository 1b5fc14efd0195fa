import { toBytes } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';

interface SnapshotResponse {
  readonly remaining_bytes?: string;
  readonly blob?: string;
}

const hashBytes = 32;
const bytesInMemoryMax = 16 * 1024 * 1024;

/**
 * Downloads the database of the member. The last 32 bytes are the SHA-256 of the others, and `etcdutl snapshot restore`
 * checks them.
 * @param onProgress called with the number of received bytes and of all bytes
 */
export async function downloadSnapshot(
  gateway: Gateway,
  onProgress: (received: number, total: number) => void,
  signal: AbortSignal,
): Promise<Blob> {
  let contents = new Blob([]);
  let parts: Uint8Array<ArrayBuffer>[] = [];
  let received = 0;
  let partsBytes = 0;
  let remaining = 0;
  for await (const { blob = '', remaining_bytes = '0' } of gateway.stream<SnapshotResponse>(
    'maintenance/snapshot',
    {},
    { signal },
  )) {
    const part = toBytes(atob(blob));
    parts.push(part);
    received += part.length;
    partsBytes += part.length;
    remaining = Number(remaining_bytes);
    onProgress(received, received + remaining);
    // The browser keeps a large blob on its disk.
    if (partsBytes < bytesInMemoryMax) continue;
    contents = new Blob([contents, ...parts]);
    parts = [];
    partsBytes = 0;
  }
  if (remaining > 0 || received <= hashBytes) throw new Error('The snapshot ended too early. Try again.');
  return new Blob([contents, ...parts], { type: 'application/octet-stream' });
}
