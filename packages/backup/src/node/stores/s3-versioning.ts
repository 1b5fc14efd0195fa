import type { IncomingHttpHeaders } from 'node:http';
import { type Logger, messageOf } from '@quorate/base';
import type { S3Client } from './s3-client.ts';
import type { ResultName } from './s3-result.ts';
import { detailsOf } from './store-error.ts';
import { elementsOf, textOf } from './xml.ts';

/**
 * Warns once if the bucket keeps removed files as versions. It starts from the responses to writes and removals, so it
 * needs no permission and costs a restore no request. It runs in the background and never fails a write.
 */
export class VersioningCheck {
  private readonly logger: Logger;
  private hasSeenVersionId = false;
  private isVersioned = false;

  constructor(deps: { readonly logger: Logger }) {
    this.logger = deps.logger;
  }

  observe(client: S3Client, headers: IncomingHttpHeaders): void {
    // While versioning is suspended, only a removal shows it.
    if (headers['x-amz-delete-marker'] === 'true') return void this.checkLifecycle(client);
    if (this.hasSeenVersionId || (headers['x-amz-version-id'] ?? 'null') === 'null') return;
    this.hasSeenVersionId = true;
    void this.checkVersioning(client, headers);
  }

  /** Cloudflare's R2 returns IDs of versions although it keeps none, so an ID alone is no proof. */
  private async checkVersioning(client: S3Client, { server }: IncomingHttpHeaders): Promise<void> {
    const isVersioned = await readConfiguration(client, 'versioning', 'VersioningConfiguration').then(
      (xml) => ['Enabled', 'Suspended'].includes(textOf(xml, 'Status')),
      (error: unknown) => detailsOf(error).serverCode !== 'NotImplemented' && server !== 'cloudflare',
    );
    if (isVersioned) await this.checkLifecycle(client);
    else this.logger.debug('the bucket is not versioned');
  }

  private async checkLifecycle(client: S3Client): Promise<void> {
    if (this.isVersioned) return;
    this.isVersioned = true;
    const fields = { 'lifecycle-rule': neededRule(client.prefix) };
    try {
      const xml = await readConfiguration(client, 'lifecycle', 'LifecycleConfiguration').catch((error: unknown) => {
        if (detailsOf(error).serverCode === 'NoSuchLifecycleConfiguration') return '';
        throw error;
      });
      if (freesSpace(xml, client.prefix)) this.logger.info('a lifecycle rule removes the old versions in the bucket');
      else
        this.logger.warn('the bucket is versioned, so the retention frees no space; add this lifecycle rule', fields);
    } catch (error) {
      if (client.signal.aborted) return;
      this.logger.warn('the bucket is versioned, so the retention frees no space unless it has this lifecycle rule', {
        ...fields,
        'permission-to-check': 's3:GetLifecycleConfiguration',
        error: messageOf(error),
      });
    }
  }
}

async function readConfiguration(client: S3Client, subject: string, result: ResultName): Promise<string> {
  const query = { [subject]: '' };
  return (await client.call({ action: 'read', name: '', method: 'GET', isForBucket: true, query, result })).xml;
}

/** Returns the rule in the format of `aws s3api put-bucket-lifecycle-configuration`. */
function neededRule(prefix: string): object {
  return {
    ID: `quorate-backup ${prefix}`.trim().slice(0, 255),
    Status: 'Enabled',
    Filter: { Prefix: prefix },
    NoncurrentVersionExpiration: { NoncurrentDays: 1 },
    Expiration: { ExpiredObjectDeleteMarker: true },
    AbortIncompleteMultipartUpload: { DaysAfterInitiation: 7 },
  };
}

/** Several rules may share the work. None has to abort uploads, because the job does that or warns. */
function freesSpace(xml: string, prefix: string): boolean {
  const rules = elementsOf(xml, 'Rule').filter(
    (rule) =>
      textOf(rule, 'Status') === 'Enabled' &&
      prefix.startsWith(textOf(rule, 'Prefix')) &&
      ['Tag', 'ObjectSizeGreaterThan', 'ObjectSizeLessThan'].every((filter) => textOf(rule, filter) === ''),
  );
  const actions = (name: string): string[] => rules.flatMap((rule) => elementsOf(rule, name));
  const has = (action: string, name: string): boolean => Number(textOf(action, name)) > 0;
  // A file has only one version, so a rule that keeps the newest versions keeps everything.
  const removesVersions = actions('NoncurrentVersionExpiration').some(
    (action) => has(action, 'NoncurrentDays') && !has(action, 'NewerNoncurrentVersions'),
  );
  // An expiration by age also removes delete markers.
  const removesMarkers = actions('Expiration').some(
    (action) => textOf(action, 'ExpiredObjectDeleteMarker') === 'true' || has(action, 'Days'),
  );
  return removesVersions && removesMarkers;
}
