import { createHash } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { elementsOf, escapeXml, textOf } from '../xml.ts';

export interface MockRequest {
  /** Is the name in the API of S3 or STS, such as `UploadPart`. */
  readonly operation: string;
  readonly key: string;
  readonly query: URLSearchParams;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface Reply {
  readonly status?: number;
  readonly headers?: http.OutgoingHttpHeaders;
  readonly body?: string | Buffer;
  /** Sends only this many bytes of the body, and then ends the connection or stays silent. */
  readonly cut?: { readonly bytes: number; readonly next: 'end' | 'silence' };
}

type Outcome = Reply | 'reset' | 'silence';
/** `serve` does what S3 would do and returns its reply. */
export type Fault = (serve: () => Reply, request: MockRequest) => Outcome | Promise<Outcome>;

export interface MockUpload {
  readonly key: string;
  readonly initiatedMs: number;
  readonly parts: Map<number, { readonly body: Buffer; readonly modifiedMs: number }>;
}

export function errorReply(status: number, code: string, message = 'The request failed.'): Reply {
  return { status, body: tag('Error', tag('Code', code), tag('Message', escapeXml(message))) };
}

export function tag(name: string, ...content: (string | number | boolean)[]): string {
  return `<${name}>${content.join('')}</${name}>`;
}

const etagOf = (body: Buffer): string => `"${createHash('md5').update(body).digest('hex')}"`;
const timeOf = (timeMs: number): string => new Date(timeMs).toISOString();

/** Serves the bucket `bucket` from memory on loopback. It checks the hashes of bodies, but no signatures. */
export class MockS3 {
  readonly files = new Map<string, Buffer>();
  readonly uploads = new Map<string, MockUpload>();
  readonly requests: MockRequest[] = [];
  /** Holds the class of a file and the state of its restore, by key. */
  readonly storage = new Map<string, { readonly storageClass: string; readonly isRestoring?: boolean }>();
  pageSize = 1000;
  encodesKeys = true;
  connections = 0;
  url = '';
  private readonly server: http.Server;
  private readonly faults = new Map<string, Fault[]>();
  private readonly scheme: string;

  constructor(tls?: https.ServerOptions) {
    const listener: http.RequestListener = (incoming, response) => {
      this.handle(incoming, response).catch(() => response.destroy());
    };
    this.scheme = tls === undefined ? 'http' : 'https';
    this.server = tls === undefined ? http.createServer(listener) : https.createServer(tls, listener);
    this.server.on('connection', () => this.connections++);
  }

  async start(): Promise<this> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    this.url = `${this.scheme}://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return this;
  }

  stop(): void {
    this.server.close().closeAllConnections();
  }

  /** The home directory does not exist, so that no test reads the files of the user. The metadata service is off. */
  get env(): Record<string, string> {
    const home = path.join(os.tmpdir(), 'quorate-no-home');
    const keys = { AWS_ACCESS_KEY_ID: 'the-key-id', AWS_SECRET_ACCESS_KEY: 'the/secret' };
    const metadata = { AWS_EC2_METADATA_DISABLED: 'true', AWS_EC2_METADATA_SERVICE_ENDPOINT: this.url };
    return { HOME: home, USERPROFILE: home, AWS_ENDPOINT_URL: this.url, ...metadata, ...keys };
  }

  /** Applies a fault to the next requests of an operation. */
  inject(operation: string, fault: Fault | Outcome, times = 1): void {
    const next = Array<Fault>(times).fill(typeof fault === 'function' ? fault : () => fault);
    this.faults.set(operation, [...(this.faults.get(operation) ?? []), ...next]);
  }

  requestsOf(operation: string): MockRequest[] {
    return this.requests.filter((request) => request.operation === operation);
  }

  private async handle(incoming: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { pathname, searchParams: query } = new URL(incoming.url ?? '', this.url);
    const [, bucket, ...parts] = decodeURIComponent(pathname.replaceAll('+', ' ')).split('/');
    const operation = bucket === '' ? 'AssumeRoleWithWebIdentity' : operationOf(incoming.method ?? '', query);
    const request = { operation, key: parts.join('/'), query, headers: incoming.headers, body: await buffer(incoming) };
    this.requests.push(request);
    const serve = (): Reply => (bucket === 'bucket' ? this.serve(request) : errorReply(404, 'NoSuchBucket'));
    const reply = await (this.faults.get(operation)?.shift() ?? serve)(serve, request);
    if (reply === 'silence') return;
    if (reply === 'reset') return void response.destroy();
    const body = Buffer.from(reply.body ?? '');
    response.writeHead(reply.status ?? 200, { 'content-length': body.length, ...reply.headers });
    if (reply.cut === undefined) return void response.end(body);
    response.write(body.subarray(0, reply.cut.bytes));
    if (reply.cut.next === 'end') response.socket?.end();
  }

  private serve(request: MockRequest): Reply {
    const { operation, key, query, headers, body } = request;
    if (headers['x-amz-content-sha256'] !== createHash('sha256').update(body).digest('hex')) {
      return errorReply(400, 'XAmzContentSHA256Mismatch');
    }
    if (query.has('uploadId')) return this.serveUpload(request);
    if (operation === 'ListObjects') return this.listObjects(request);
    if (operation === 'GetBucketVersioning') return { body: '<VersioningConfiguration xmlns="urn:s3"/>' };
    if (operation === 'GetBucketLifecycle') return errorReply(404, 'NoSuchLifecycleConfiguration');
    if (operation === 'ListMultipartUploads') return this.listUploads(query);
    if (operation === 'CreateMultipartUpload') {
      const id = `id+${this.requests.length}/=`;
      this.uploads.set(id, { key, initiatedMs: Date.now(), parts: new Map() });
      return { body: tag('InitiateMultipartUploadResult', tag('UploadId', id)) };
    }
    if (operation === 'PutObject') {
      this.files.set(key, body);
      return { headers: { etag: etagOf(body) } };
    }
    if (operation === 'DeleteObject') {
      this.files.delete(key);
      return { status: 204 };
    }
    const file = this.files.get(key);
    if (file === undefined) return errorReply(404, 'NoSuchKey');
    const etag = etagOf(file);
    if ((headers['if-match'] ?? etag) !== etag) return errorReply(412, 'PreconditionFailed');
    if (headers.range === undefined) return { headers: { etag }, body: file };
    const start = Number(/\d+/.exec(headers.range));
    const range = `bytes ${start}-${file.length - 1}/${file.length}`;
    return { status: 206, headers: { etag, 'content-range': range }, body: file.subarray(start) };
  }

  private serveUpload({ operation, query, body }: MockRequest): Reply {
    const id = query.get('uploadId') ?? '';
    const upload = this.uploads.get(id);
    if (upload === undefined) return errorReply(404, 'NoSuchUpload');
    if (operation === 'UploadPart') {
      upload.parts.set(Number(query.get('partNumber')), { body, modifiedMs: Date.now() });
      return { headers: { etag: etagOf(body) } };
    }
    if (operation === 'ListParts') {
      const rest = [...upload.parts].filter(([number]) => number > Number(query.get('part-number-marker')));
      return this.page('ListPartsResult', rest, ([number, part]) => ({
        entry: tag('Part', tag('PartNumber', number), tag('LastModified', timeOf(part.modifiedMs))),
        next: tag('NextPartNumberMarker', number),
      }));
    }
    if (operation === 'AbortMultipartUpload') {
      this.uploads.delete(id);
      return { status: 204 };
    }
    const bodies: Buffer[] = [];
    for (const listed of elementsOf(body.toString(), 'Part')) {
      const part = upload.parts.get(Number(textOf(listed, 'PartNumber')));
      if (part === undefined || etagOf(part.body) !== textOf(listed, 'ETag')) return errorReply(400, 'InvalidPart');
      bodies.push(part.body);
    }
    this.files.set(upload.key, Buffer.concat(bodies));
    this.uploads.delete(id);
    return { body: `  \n${tag('CompleteMultipartUploadResult')}` };
  }

  private listObjects({ query, headers }: MockRequest): Reply {
    const prefix = query.get('prefix') ?? '';
    const after = Buffer.from(query.get('continuation-token') ?? '', 'base64').toString();
    const keys = [...this.files.keys()].filter((key) => key.startsWith(prefix));
    const entries = new Set(keys.map((key) => prefix + key.slice(prefix.length).replace(/\/.*/, '/')));
    const encode = (key: string): string =>
      this.encodesKeys ? encodeURIComponent(key).replaceAll('%20', '+').replaceAll('%2F', '/') : escapeXml(key);
    const storageOf = (key: string): string => {
      const { storageClass = 'STANDARD', isRestoring } = this.storage.get(key) ?? {};
      const showsRestore = isRestoring !== undefined && headers['x-amz-optional-object-attributes'] === 'RestoreStatus';
      const restore = showsRestore ? tag('RestoreStatus', tag('IsRestoreInProgress', isRestoring)) : '';
      return tag('StorageClass', storageClass) + restore;
    };
    const rest = [...entries].sort().filter((key) => key > after);
    return this.page('ListBucketResult', rest, (key) => ({
      entry:
        key.endsWith('/') && key !== prefix
          ? tag('CommonPrefixes', tag('Prefix', encode(key)))
          : tag('Contents', tag('Key', encode(key)), tag('Size', this.files.get(key)?.length ?? 0), storageOf(key)),
      next:
        tag('NextContinuationToken', Buffer.from(key).toString('base64')) +
        (this.encodesKeys ? tag('EncodingType', 'url') : ''),
    }));
  }

  private listUploads(query: URLSearchParams): Reply {
    const all = [...this.uploads].filter(([, { key }]) => key.startsWith(query.get('prefix') ?? ''));
    const last = all.findIndex(
      ([id, { key }]) => id === query.get('upload-id-marker') && key === query.get('key-marker'),
    );
    return this.page('ListMultipartUploadsResult', all.slice(last + 1), ([id, { key, initiatedMs }]) => ({
      entry: tag('Upload', tag('Key', escapeXml(key)), tag('UploadId', id), tag('Initiated', timeOf(initiatedMs))),
      next: tag('NextKeyMarker', escapeXml(key)) + tag('NextUploadIdMarker', id),
    }));
  }

  private page<T>(result: string, rest: readonly T[], format: (item: T) => { entry: string; next: string }): Reply {
    const items = rest.slice(0, this.pageSize).map(format);
    const head = tag('IsTruncated', rest.length > this.pageSize) + (items.at(-1)?.next ?? '');
    return { body: `<${result} xmlns="urn:s3">${head}${items.map(({ entry }) => entry).join('')}</${result}>` };
  }
}

function operationOf(method: string, query: URLSearchParams): string {
  const parameter =
    ['uploadId', 'uploads', 'list-type', 'versioning', 'lifecycle'].find((name) => query.has(name)) ?? '';
  const operations: Record<string, string> = {
    GET: 'GetObject',
    HEAD: 'HeadObject',
    PUT: 'PutObject',
    DELETE: 'DeleteObject',
    'GET list-type': 'ListObjects',
    'GET versioning': 'GetBucketVersioning',
    'GET lifecycle': 'GetBucketLifecycle',
    'GET uploads': 'ListMultipartUploads',
    'POST uploads': 'CreateMultipartUpload',
    'GET uploadId': 'ListParts',
    'PUT uploadId': 'UploadPart',
    'POST uploadId': 'CompleteMultipartUpload',
    'DELETE uploadId': 'AbortMultipartUpload',
  };
  return operations[`${method} ${parameter}`.trim()] ?? 'Unknown';
}
