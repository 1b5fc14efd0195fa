import type { HeaderList, HttpResponse } from './http-types.ts';

/** Sends a complete response in pieces. It waits while the client does not read. */
export function sendWithBackpressure(
  response: Omit<HttpResponse, 'sendPieces'>,
  status: number,
  headers: HeaderList,
  pieces: readonly Uint8Array[],
): void {
  const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  response.begin(status, [...headers, ['Content-Length', String(bytes)]]);
  let sent = 0;
  let hasEnded = false;
  const writeNext = () => {
    if (hasEnded) return;
    while (sent < pieces.length) if (!response.write(pieces[sent++] as Uint8Array)) return;
    hasEnded = true;
    response.end();
  };
  response.onDrain(writeNext);
  writeNext();
}
