import { chunksOf } from './chunks-of.ts';
import type { S3Client, S3Request } from './s3-client.ts';
import { storeError } from './store-error.ts';
import { escapeXml, textOf } from './xml.ts';

/** S3 accepts no more parts than this. */
export const partsMax = 10_000;

/** Returns the headers of a request that creates a file. S3 rejects encryption headers later in an upload. */
function creationHeaders({ encryptionHeaders }: S3Client): Record<string, string> {
  return { 'content-type': 'application/octet-stream', ...encryptionHeaders };
}

/** Writes a file with one request if it fits into a part, and as a multipart upload otherwise. */
export async function upload(client: S3Client, name: string, content: Uint8Array | AsyncIterable<Uint8Array>) {
  if (ArrayBuffer.isView(content) && content.length <= client.limits.partBytes) await put(client, name, content);
  else await new StreamUpload(client, name).run(content);
}

function put(client: S3Client, name: string, body: Uint8Array, isPatient = false): Promise<unknown> {
  return client.call({ action: 'write', name, method: 'PUT', headers: creationHeaders(client), body, isPatient });
}

interface Slot {
  buffer: Uint8Array;
  /** Resolves when no request uses the buffer. It never rejects. */
  sent: Promise<void>;
}

/** Copies a stream into two buffers in turn, and sends each as a part when it is full. */
class StreamUpload {
  private readonly client: S3Client;
  private readonly name: string;
  /** Aborts with the first failure, which stops the other part and the source. */
  private readonly failed = new AbortController();
  private readonly etags: string[] = [];
  private filling: Slot = { buffer: new Uint8Array(), sent: Promise.resolve() };
  private other: Slot = { ...this.filling };
  private filledBytes = 0;
  private totalBytes = 0;
  private parts = 0;
  private uploadId = '';

  constructor(client: S3Client, name: string) {
    this.client = client;
    this.name = name;
  }

  async run(content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const { signal } = this.client;
    const onClose = (): void => this.failed.abort(signal.reason);
    signal.throwIfAborted();
    signal.addEventListener('abort', onClose);
    try {
      for await (const chunk of chunksOf(content, this.failed.signal)) await this.append(chunk);
      if (this.parts === 0) await put(this.client, this.name, this.filling.buffer.subarray(0, this.filledBytes), true);
      else await this.complete();
    } catch (error) {
      this.failed.abort(error);
      await this.abort();
      throw error;
    } finally {
      signal.removeEventListener('abort', onClose);
    }
  }

  private async append(chunk: Uint8Array): Promise<void> {
    for (let start = 0; start < chunk.length;) {
      if (this.filledBytes === this.filling.buffer.length) await this.nextBuffer();
      const slice = chunk.subarray(start, start + this.filling.buffer.length - this.filledBytes);
      this.filling.buffer.set(slice, this.filledBytes);
      this.filledBytes += slice.length;
      start += slice.length;
    }
    this.totalBytes += chunk.length;
  }

  private async nextBuffer(): Promise<void> {
    if (this.filledBytes > 0) await this.startPart();
    if (this.parts === partsMax) throw this.failure(`the file needs more than ${partsMax} parts`);
    [this.filling, this.other] = [this.other, this.filling];
    await this.filling.sent;
    this.failed.signal.throwIfAborted();
    if (this.filling.buffer.length === 0) this.filling.buffer = new Uint8Array(this.client.limits.partBytes);
    this.filledBytes = 0;
  }

  private async startPart(): Promise<void> {
    if (this.parts === 0) await this.create();
    const partNumber = ++this.parts;
    const query = { partNumber: String(partNumber), uploadId: this.uploadId };
    const body = this.filling.buffer.subarray(0, this.filledBytes);
    this.filling.sent = this.call({ method: 'PUT', query, body, signal: this.failed.signal }).then(
      ({ headers }) => {
        this.etags[partNumber - 1] = headers.etag ?? '';
      },
      (error: unknown) => this.failed.abort(error),
    );
  }

  private async create(): Promise<void> {
    const result = 'InitiateMultipartUploadResult';
    const headers = creationHeaders(this.client);
    const { xml } = await this.call({ method: 'POST', query: { uploads: '' }, headers, result });
    this.uploadId = textOf(xml, 'UploadId');
    if (this.uploadId === '') throw this.failure('the server has returned no upload ID');
  }

  private async complete(): Promise<void> {
    await this.startPart();
    await Promise.all([this.filling.sent, this.other.sent]);
    this.failed.signal.throwIfAborted();
    const parts = this.etags.map(
      (etag, index) => `<Part><PartNumber>${index + 1}</PartNumber><ETag>${escapeXml(etag)}</ETag></Part>`,
    );
    try {
      await this.call({
        method: 'POST',
        query: { uploadId: this.uploadId },
        headers: { 'content-type': 'application/xml' },
        body: Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`),
        result: 'CompleteMultipartUploadResult',
        timeoutMs: this.client.limits.completeTimeoutMs,
      });
    } catch (error) {
      // If only the response was lost, the retry finds no upload. A name always has the same content, so the size is
      // proof enough.
      const stored = await this.call({ method: 'HEAD', isPatient: false }).catch(() => undefined);
      if (Number(stored?.headers['content-length']) !== this.totalBytes) throw error;
    }
  }

  private async abort(): Promise<void> {
    await Promise.all([this.filling.sent, this.other.sent]);
    if (this.uploadId === '') return;
    // If this fails too, `removeUnfinished()` removes the parts later.
    await this.call({ method: 'DELETE', query: { uploadId: this.uploadId }, isPatient: false }).catch(() => {});
  }

  private call(request: Omit<S3Request, 'action' | 'name'>) {
    return this.client.call({ action: 'write', name: this.name, isPatient: true, ...request });
  }

  private failure(cause: string): Error {
    return this.client.failure({ action: 'write', name: this.name }, storeError(cause));
  }
}
