import { NodeDisk } from '@quorate/base/node';
import type { BackupStore, StoreSettings } from '../../backup-store.ts';
import { DirectoryStore } from './directory-store.ts';
import { parseTarget } from './parse-target.ts';

/**
 * Returns the store for a directory or for `s3://BUCKET/PREFIX`. It creates nothing, and uses the network only to ask
 * EC2 for a role if there are no other credentials.
 */
export async function openStore(target: string, settings: StoreSettings): Promise<BackupStore> {
  const parsed = parseTarget(target);
  if (parsed.kind === 'directory') return new DirectoryStore({ disk: new NodeDisk(), logger: settings.logger }, parsed);
  const { openS3Store } = await import('./s3-store.ts');
  return openS3Store(parsed, settings);
}
