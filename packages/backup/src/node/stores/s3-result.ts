import { elementsOf, rootOf } from './xml.ts';

/**
 * Lists the results of S3, each with fields that no other kind of document has. The SDKs ignore the name of the root
 * element, so some servers use other names. But the SDKs also read any page as a result without fields, and an empty
 * listing would tell the job that its backup is gone.
 */
const resultFields = {
  ListBucketResult: ['IsTruncated', 'KeyCount', 'MaxKeys', 'Contents', 'CommonPrefixes'],
  ListMultipartUploadsResult: ['IsTruncated', 'MaxUploads', 'Upload'],
  ListPartsResult: ['IsTruncated', 'MaxParts', 'Part'],
  InitiateMultipartUploadResult: ['UploadId'],
  CompleteMultipartUploadResult: ['ETag', 'Location'],
  VersioningConfiguration: ['Status'],
  LifecycleConfiguration: ['Rule'],
} as const;

export type ResultName = keyof typeof resultFields;

/** Tells whether a response is a whole document that has the name of the result, or one of its fields. */
export function isResult(xml: string, name: ResultName): boolean {
  const root = rootOf(xml);
  if (root === undefined || root.toLowerCase() === 'html') return false;
  return root === name || resultFields[name].some((field) => elementsOf(xml, field).length > 0);
}

/** Tells whether a response reports an error, whatever its status is. No result has these elements. */
export function isError(xml: string): boolean {
  const has = (name: string): boolean => elementsOf(xml, name).length > 0;
  return has('Error') || (has('Code') && has('Message'));
}
