import { authpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { AuthStore } from '@quorate/state-machine';
import type { SnapshotFileDeps } from '@quorate/storage';

/** Returns a digest of all that a snapshot has about users and roles. */
export function digestUsers(
  { records }: Pick<AuthStore, 'records'>,
  digest: ReturnType<SnapshotFileDeps['sha256']>,
): Uint8Array {
  const add = (kind: string, bytes: Uint8Array) => {
    digest.update(utf8ToBytes(`${kind} ${bytes.length}\n`));
    digest.update(bytes);
  };
  add('status', utf8ToBytes(`${records.isEnabled} ${records.revision}`));
  for (const name of records.userNames()) add('user', authpb.User.encode(records.user(name) as authpb.User));
  for (const name of records.roleNames()) add('role', authpb.Role.encode(records.role(name) as authpb.Role));
  return digest.finish();
}
