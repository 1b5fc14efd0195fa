import type { HttpResponse } from './http-client.ts';
import type { S3Client, S3Request } from './s3-client.ts';
import { storeError, transientError } from './store-error.ts';

/** Yields the content of a file. After a broken connection it asks for the rest of the same version. */
export async function* download(client: S3Client, name: string): AsyncGenerator<Uint8Array> {
  const request: S3Request = { action: 'read', name, method: 'GET', isPatient: true };
  const attempts = client.attemptsFor(request);
  let first: HttpResponse['headers'] = {};
  let position = 0;
  for (;;) {
    let response: HttpResponse | undefined;
    try {
      const headers = position === 0 ? {} : { range: `bytes=${position}-`, 'if-match': first.etag ?? '' };
      response = await client.open({ ...request, headers });
      if (position === 0) first = response.headers;
      else checkResumed(response, position, first.etag);
      if (first.etag === undefined)
        throw storeError('the response has no ETag: is the endpoint the address of the S3 API?');
      for await (const chunk of response.body) {
        position += chunk.length;
        attempts.reset();
        yield chunk;
      }
      if (position < Number(first['content-length'])) throw transientError('the response ends too early');
      return;
    } catch (error) {
      // S3 would reject a range that starts at the end.
      if (position > 0 && position === Number(first['content-length'])) return;
      await attempts.waitAfter(client.failure(request, error));
    } finally {
      response?.discard();
    }
  }
}

function checkResumed({ status, headers }: HttpResponse, position: number, etag: string | undefined): void {
  if (headers.etag !== etag) throw storeError('the file has changed during the read');
  if (status !== 206 || headers['content-range']?.startsWith(`bytes ${position}-`) !== true) {
    throw storeError('the connection broke, and the server does not resume the read');
  }
}
