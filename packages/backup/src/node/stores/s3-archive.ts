import { textOf } from './xml.ts';

/** Asks a listing to show which archived files have a restored copy. */
export const restoreStatusHeaders = { 'x-amz-optional-object-attributes': 'RestoreStatus' };

/** Reads an entry of a listing. It does not show the archive tiers of Intelligent-Tiering, except during a restore. */
export function isArchived(entry: string): boolean {
  const isRestoring = textOf(entry, 'IsRestoreInProgress');
  if (isRestoring !== '') return isRestoring === 'true';
  return ['GLACIER', 'DEEP_ARCHIVE'].includes(textOf(entry, 'StorageClass'));
}

/** Says how to get a file back after the error InvalidObjectState, whose body is `xml`. */
export function archiveAdvice(bucket: string, key: string, xml: string): string {
  // Intelligent-Tiering moves the file back instead of making a copy, and rejects a number of days.
  const isTiered = textOf(xml, 'StorageClass') === 'INTELLIGENT_TIERING' || textOf(xml, 'AccessTier') !== '';
  const word = /^[\w./-]+$/.test(key) ? key : `'${key.replaceAll("'", "'\\''")}'`;
  const command = `aws s3api restore-object --bucket ${bucket} --key ${word} --restore-request ${isTiered ? "'{}'" : 'Days=7'}`;
  return `the file is archived: run \`${command}\`, and try again when S3 has restored it, which can take hours`;
}
