import { setMaxListeners } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import { hasCode, type Logger, messageOf } from '@quorate/base';
import type { BackupStore, StoredFile, StoreSettings } from '../../backup-store.ts';
import { chooseCredentials } from './aws-credentials.ts';
import { readProfile } from './aws-profile.ts';
import { CredentialsCache } from './credentials-cache.ts';
import { HttpClient } from './http-client.ts';
import type { S3Target } from './parse-target.ts';
import { isArchived, restoreStatusHeaders } from './s3-archive.ts';
import { S3Client, type S3Request } from './s3-client.ts';
import { readS3Config } from './s3-config.ts';
import { download } from './s3-download.ts';
import { defaultS3Limits, type S3Limits } from './s3-limits.ts';
import { keyReader, pagesOf } from './s3-pages.ts';
import { abortUnfinished } from './s3-unfinished.ts';
import { upload } from './s3-upload.ts';
import { VersioningCheck } from './s3-versioning.ts';
import { closedError, detailsOf } from './store-error.ts';
import { elementsOf, textOf } from './xml.ts';

type Listing = Awaited<ReturnType<BackupStore['list']>>;

/** Reads the settings of the AWS CLI and returns a store that has no connection to S3 yet. */
export async function openS3Store(
  target: S3Target,
  { env, logger }: StoreSettings,
  limits: S3Limits = defaultS3Limits,
): Promise<BackupStore> {
  const location = `s3://${target.bucket}/${target.prefix}`.slice(0, -1);
  const profile = await readProfile(env);
  const config = await readS3Config(env, profile, logger);
  const http = new HttpClient({ ca: config.ca, env });
  const closing = new AbortController();
  const { signal } = closing;
  setMaxListeners(0, signal);
  const close = (): void => {
    closing.abort(closedError(location));
    http.close();
  };
  const source = await chooseCredentials(signal, { env, profile, config, limits }).catch((error: unknown) => {
    close();
    throw error;
  });
  const credentials = new CredentialsCache({ source, clock: { wallMs: Date.now }, logger });
  const versioning = new VersioningCheck({ logger });
  const onChange = (headers: IncomingHttpHeaders): void => versioning.observe(client, headers);
  const client = new S3Client({ http, credentials, logger, signal, onChange }, { target, config, limits });
  return new S3Store({ client, logger, close }, { location });
}

/** Keeps a backup below a prefix of a bucket. */
class S3Store implements BackupStore {
  readonly location: string;
  readonly close: () => void;
  private readonly client: S3Client;
  private readonly logger: Logger;
  private readonly runningWrites = new Set<{ readonly name: string }>();
  private hasWarned = false;
  private restoreStatus: 'needless' | 'wanted' | 'unsupported' = 'needless';

  constructor(deps: { client: S3Client; logger: Logger; close: () => void }, options: { location: string }) {
    this.client = deps.client;
    this.logger = deps.logger;
    this.close = deps.close;
    this.location = options.location;
  }

  /**
   * Asks for the state of restores only after it has seen an archived file, because not every server knows that header.
   */
  async list(folder: string): Promise<Listing> {
    if (this.restoreStatus === 'wanted') return this.listWith(folder, restoreStatusHeaders);
    const listing = await this.listWith(folder, {});
    if (this.restoreStatus === 'unsupported' || !listing.files.some((file) => file.isArchived)) return listing;
    try {
      const exact = await this.listWith(folder, restoreStatusHeaders);
      this.restoreStatus = 'wanted';
      return exact;
    } catch (error) {
      if (!['InvalidArgument', 'NotImplemented'].includes(detailsOf(error).serverCode ?? '')) throw error;
      this.restoreStatus = 'unsupported';
      return listing;
    }
  }

  private async listWith(folder: string, headers: Readonly<Record<string, string>>): Promise<Listing> {
    const name = folder === '' || folder.endsWith('/') ? folder : `${folder}/`;
    const prefix = this.client.prefix + name;
    const request: S3Request = {
      action: 'list',
      name,
      method: 'GET',
      isForBucket: true,
      query: { 'list-type': '2', prefix, delimiter: '/', 'encoding-type': 'url' },
      headers,
      result: 'ListBucketResult',
    };
    const nextQuery = (xml: string) => ({ 'continuation-token': textOf(xml, 'NextContinuationToken') });
    const files: StoredFile[] = [];
    const folders = new Set<string>();
    for await (const { xml } of pagesOf(this.client, request, nextQuery)) {
      const keyOf = keyReader(xml);
      for (const file of elementsOf(xml, 'Contents')) {
        const key = keyOf(file, 'Key');
        // Web consoles create an empty object with the name of a folder.
        if (key.endsWith('/')) continue;
        const stored = { name: detached(key.slice(this.client.prefix.length)), bytes: Number(textOf(file, 'Size')) };
        files.push(isArchived(file) ? { ...stored, isArchived: true } : stored);
      }
      for (const child of elementsOf(xml, 'CommonPrefixes'))
        folders.add(keyOf(child, 'Prefix').slice(prefix.length, -1));
    }
    folders.delete('');
    return { files, folders: [...folders] };
  }

  read(name: string): AsyncIterable<Uint8Array> {
    return download(this.client, name);
  }

  async write(name: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const write = { name };
    this.runningWrites.add(write);
    await upload(this.client, name, content).finally(() => this.runningWrites.delete(write));
  }

  /** Uses one request for each file, because not every server has DeleteObjects. */
  async remove(names: readonly string[]): Promise<void> {
    this.client.signal.throwIfAborted();
    const queue = names.values();
    const failures: unknown[] = [];
    const work = async (): Promise<void> => {
      for (const name of queue) {
        await this.client.call({ action: 'remove', name, method: 'DELETE' }).catch((error: unknown) => {
          if (!hasCode(error, 'backup/not-found')) failures.push(error);
        });
        if (failures.length > 0) return;
      }
    };
    await Promise.all(Array.from({ length: this.client.limits.concurrentRemovesMax }, work));
    if (failures.length > 0) throw failures[0];
  }

  async removeUnfinished(isOurs: (name: string) => boolean): Promise<void> {
    const isRunning = (name: string): boolean => [...this.runningWrites].some((write) => write.name === name);
    try {
      await abortUnfinished(this.client, (name) => isOurs(name) && !isRunning(name));
    } catch (error) {
      if (!['AccessDenied', 'NotImplemented'].includes(detailsOf(error).serverCode ?? '')) throw error;
      if (this.hasWarned) return;
      this.hasWarned = true;
      this.logger.warn('cannot remove unfinished uploads; grant the permissions or add a lifecycle rule', {
        permissions: 's3:ListBucketMultipartUploads, s3:ListMultipartUploadParts, s3:AbortMultipartUpload',
        error: messageOf(error),
      });
    }
  }
}

/** Copies a string, because V8 keeps the whole page in memory for as long as a slice of it lives. */
function detached(text: string): string {
  return Buffer.from(text).toString();
}
