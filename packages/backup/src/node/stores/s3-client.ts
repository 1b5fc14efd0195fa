import { createHash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import type { Logger } from '@quorate/base';
import aws4 from 'aws4';
import { Attempts } from './attempts.ts';
import type { Credentials, CredentialsCache } from './credentials-cache.ts';
import { type HttpClient, type HttpResponse, readText } from './http-client.ts';
import type { S3Target } from './parse-target.ts';
import { credentialsCodes, responseError } from './response-error.ts';
import { archiveAdvice } from './s3-archive.ts';
import { bucketUrl, isRegion, type S3Config } from './s3-config.ts';
import { encryptionAdvice } from './s3-encryption.ts';
import type { S3Limits } from './s3-limits.ts';
import { isError, isResult, type ResultName } from './s3-result.ts';
import { detailsOf, transientError, withContext } from './store-error.ts';
import { simplifyXml, textOf } from './xml.ts';

const hashSliceBytes = 1024 * 1024;
/** One request may need both another region and newer credentials. */
const correctionsMax = 2;
/** Each timeout of a request doubles the time for its body, so that it also passes a proxy with a very slow link. */
const timeoutDoublingsMax = 3;

export interface S3Request {
  /** Completes the words "cannot …" in the message of a failure. */
  readonly action: 'list' | 'read' | 'write' | 'remove';
  /** Names the file or folder below the target. */
  readonly name: string;
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
  /** Sends the request to the bucket instead of the file. */
  readonly isForBucket?: boolean;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Names the document that a successful response must hold. */
  readonly result?: ResultName;
  /** Retries for longer, because a failure would waste much work. */
  readonly isPatient?: boolean;
  readonly timeoutMs?: number;
  readonly bytesPerTimeout?: number;
  /** Replaces the client's signal, so it must abort when that does. */
  readonly signal?: AbortSignal;
}

export interface S3Result {
  readonly headers: IncomingHttpHeaders;
  readonly xml: string;
}

export interface S3ClientDeps {
  readonly http: HttpClient;
  readonly credentials: CredentialsCache;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Receives the headers of each successful response to a request that changes the bucket. */
  readonly onChange: (headers: IncomingHttpHeaders) => void;
}

/** Signs, sends and retries the requests for one prefix of a bucket. */
export class S3Client {
  readonly prefix: string;
  readonly encryptionHeaders: S3Target['encryptionHeaders'];
  readonly limits: S3Limits;
  readonly signal: AbortSignal;
  private readonly deps: S3ClientDeps;
  private readonly bucket: string;
  private config: S3Config;

  constructor(deps: S3ClientDeps, options: { target: S3Target; config: S3Config; limits: S3Limits }) {
    this.deps = deps;
    this.signal = deps.signal;
    this.bucket = options.target.bucket;
    this.prefix = options.target.prefix;
    this.encryptionHeaders = options.target.encryptionHeaders;
    this.config = options.config;
    this.limits = options.limits;
  }

  /** Sends a request with retries and returns its whole response. */
  async call(request: S3Request): Promise<S3Result> {
    const attempts = this.attemptsFor(request);
    const hashed = { ...request, headers: { ...request.headers, ...(await bodyHeaders(request.body)) } };
    for (let timeouts = 0; ;) {
      try {
        const bytesPerTimeout = this.limits.bytesPerTimeout / 2 ** Math.min(timeouts, timeoutDoublingsMax);
        const { response, secrets } = await this.send({ ...hashed, bytesPerTimeout });
        const xml = simplifyXml(await readText(response));
        // CompleteMultipartUpload sends its status before it knows the outcome.
        if (isError(xml)) throw responseError(response, xml, secrets);
        const isComplete = request.result === undefined || isResult(xml, request.result);
        if (!isComplete || (request.method === 'PUT' && response.headers.etag === undefined)) {
          throw transientError('the response is incomplete, or the endpoint is not the address of the S3 API');
        }
        if (request.method !== 'GET' && request.method !== 'HEAD') this.deps.onChange(response.headers);
        return { headers: response.headers, xml };
      } catch (error) {
        if (detailsOf(error).isTimeout === true) timeouts++;
        await attempts.waitAfter(this.failure(request, error));
      }
    }
  }

  /** Makes one attempt and returns a successful response, whose body is still unread. */
  async open(request: S3Request): Promise<HttpResponse> {
    return (await this.send(request)).response;
  }

  attemptsFor({ isPatient, signal = this.signal }: S3Request): Attempts {
    const { attemptsMax, patientAttemptsMax, firstDelayMs } = this.limits;
    return new Attempts(signal, { attemptsMax: isPatient === true ? patientAttemptsMax : attemptsMax, firstDelayMs });
  }

  /** Adds the action and the file to the message of an error. */
  failure({ action, name }: Pick<S3Request, 'action' | 'name'>, error: unknown): Error {
    return withContext(`cannot ${action} s3://${this.bucket}/${this.prefix}${name}`, error);
  }

  private async send(request: S3Request): Promise<{ response: HttpResponse; secrets: (string | undefined)[] }> {
    for (let corrections = 0; ; corrections++) {
      this.signal.throwIfAborted();
      const credentials = await this.deps.credentials.get();
      const secrets = [credentials.sessionToken, credentials.secretAccessKey, credentials.accessKeyId];
      const { region } = this.config;
      const response = await this.sendSigned(request, credentials);
      if (response.status >= 200 && response.status < 300) return { response, secrets };
      const xml = simplifyXml(await readText(response));
      const error = responseError(response, xml, secrets, this.adviceFor(request, xml));
      if (corrections === correctionsMax) throw error;
      const bucketRegion = String(response.headers['x-amz-bucket-region'] ?? textOf(xml, 'Region'));
      if ([301, 307, 400].includes(response.status) && isRegion(bucketRegion) && bucketRegion !== region) {
        this.useRegion(bucketRegion);
      } else if (credentialsCodes.includes(detailsOf(error).serverCode ?? '')) {
        this.deps.credentials.forget(credentials);
        if (JSON.stringify(await this.deps.credentials.get()) === JSON.stringify(credentials)) throw error;
      } else throw error;
    }
  }

  private adviceFor({ action, name }: S3Request, xml: string): string | undefined {
    const code = textOf(xml, 'Code');
    if (code === 'InvalidObjectState' && action === 'read') return archiveAdvice(this.bucket, this.prefix + name, xml);
    if (code === 'AccessDenied' && action === 'write') return encryptionAdvice(this.encryptionHeaders);
    return undefined;
  }

  private useRegion(region: string): void {
    if (region === this.config.region) return;
    this.deps.logger.info('using the region of the bucket', { region, 'configured-region': this.config.region });
    this.config = { ...this.config, region };
  }

  private sendSigned(request: S3Request, { sessionToken, ...keys }: Credentials): Promise<HttpResponse> {
    const {
      method,
      body,
      bytesPerTimeout = Infinity,
      timeoutMs = this.limits.timeoutMs,
      signal = this.signal,
    } = request;
    const origin = bucketUrl(this.config, this.bucket);
    const resource =
      request.isForBucket === true
        ? origin.pathname.replace(/(.)\/$/, '$1')
        : origin.pathname + (this.prefix + request.name).split('/').map(encode).join('/');
    const query = Object.entries(request.query ?? {}).map(([name, value]) => `${name}=${encode(value)}`);
    const path = query.length === 0 ? resource : `${resource}?${query.join('&')}`;
    const { headers = {} } = aws4.sign(
      { service: 's3', region: this.config.region, host: origin.host, method, path, headers: { ...request.headers } },
      sessionToken === undefined ? keys : { ...keys, sessionToken },
    );
    return this.deps.http.send({ origin, method, path, headers, body, timeoutMs, bytesPerTimeout, signal });
  }
}

/** Encodes all but the unreserved characters of RFC 3986, as the signature does. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (each) => `%${each.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** A bucket with Object Lock demands the MD5. The slices keep a part from blocking the event loop. */
async function bodyHeaders(body: Uint8Array | undefined): Promise<Record<string, string>> {
  if (body === undefined) return {};
  const sha256 = createHash('sha256');
  const md5 = createHash('md5');
  for (let start = 0; start < body.length; start += hashSliceBytes) {
    if (start > 0) await setImmediate();
    const slice = body.subarray(start, start + hashSliceBytes);
    sha256.update(slice);
    md5.update(slice);
  }
  return {
    'content-length': String(body.length),
    'content-md5': md5.digest('base64'),
    'x-amz-content-sha256': sha256.digest('hex'),
  };
}
