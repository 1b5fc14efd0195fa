import { serverTimeMs } from './response-error.ts';
import type { S3Client, S3Request } from './s3-client.ts';
import { keyReader, pagesOf } from './s3-pages.ts';
import { detailsOf } from './store-error.ts';
import { elementsOf, textOf } from './xml.ts';

/** An upload that has got no part for this long belongs to no running write. */
const unfinishedAgeMs = 3_600_000;

interface Upload {
  readonly name: string;
  readonly uploadId: string;
  /** Is NaN if the server does not report it. */
  readonly initiatedMs: number;
}

/** Aborts the multipart uploads that killed programs have left. Their parts cost money, but no listing shows them. */
export async function abortUnfinished(client: S3Client, isOurs: (name: string) => boolean): Promise<void> {
  const uploads = await listUploads(client).catch((error: unknown) => {
    // rclone responds with this error until the bucket has had its first upload.
    if (detailsOf(error).serverCode === 'NoSuchUpload') return [];
    throw error;
  });
  for (const upload of uploads) {
    if (!isOurs(upload.name)) continue;
    try {
      if (!(await isAbandoned(client, upload))) continue;
      await client.call({
        action: 'remove',
        name: upload.name,
        method: 'DELETE',
        query: { uploadId: upload.uploadId },
      });
    } catch (error) {
      // Another job may have completed or aborted the upload.
      if (detailsOf(error).serverCode !== 'NoSuchUpload') throw error;
    }
  }
}

async function listUploads(client: S3Client): Promise<Upload[]> {
  const request: S3Request = {
    action: 'list',
    name: '',
    method: 'GET',
    isForBucket: true,
    query: { uploads: '', prefix: client.prefix },
    result: 'ListMultipartUploadsResult',
  };
  const nextQuery = (xml: string) => ({
    'key-marker': keyReader(xml)(xml, 'NextKeyMarker'),
    'upload-id-marker': textOf(xml, 'NextUploadIdMarker'),
  });
  const uploads: Upload[] = [];
  for await (const { xml } of pagesOf(client, request, nextQuery)) {
    const keyOf = keyReader(xml);
    for (const upload of elementsOf(xml, 'Upload')) {
      const key = keyOf(upload, 'Key');
      const uploadId = textOf(upload, 'UploadId');
      // Without an ID, the request to abort the upload could remove the file.
      if (!key.startsWith(client.prefix) || uploadId === '') continue;
      uploads.push({
        name: key.slice(client.prefix.length),
        uploadId,
        initiatedMs: Date.parse(textOf(upload, 'Initiated')),
      });
    }
  }
  return uploads;
}

async function isAbandoned(client: S3Client, { name, uploadId, initiatedMs }: Upload): Promise<boolean> {
  const request: S3Request = { action: 'list', name, method: 'GET', query: { uploadId }, result: 'ListPartsResult' };
  const nextQuery = (xml: string) => ({ 'part-number-marker': textOf(xml, 'NextPartNumberMarker') });
  let isAgeKnown = false;
  for await (const page of pagesOf(client, request, nextQuery)) {
    const partTimesMs = elementsOf(page.xml, 'Part').map((part) => Date.parse(textOf(part, 'LastModified')));
    const timesMs = [initiatedMs, ...partTimesMs].filter((timeMs) => timeMs > 0);
    if (timesMs.some((timeMs) => serverTimeMs(page) - timeMs < unfinishedAgeMs)) return false;
    isAgeKnown ||= timesMs.length > 0;
  }
  return isAgeKnown;
}
