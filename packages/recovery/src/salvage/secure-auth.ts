import { authpb } from '@quorate/api';
import { nextUint64, utf8ToBytes } from '@quorate/base';
import { AuthStore, rootName } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import type { LogReplayDeps } from '../healing/log-replay.ts';

/** What the files show about authentication, besides the salvaged buckets. */
export interface AuthEvidence {
  /** Authentication may have been on in a later state than the salvaged one, or the salvaged flag is lost. */
  readonly mayBeOn: boolean;
  /** No checksum confirms the salvaged flag. If the user root exists, the log or a wrong checksum contradicts it. */
  readonly wasEnabled: boolean;
}

export interface SecuredAuth {
  readonly isEnabled: boolean;
  /** The salvaged state had authentication off. */
  readonly isSwitchedOn: boolean;
  /** The user root was lost, and has this password now. */
  readonly password?: string | undefined;
}

/** Switches authentication on if it may have been on, and makes sure that the user root can then log in. */
export function secureAuth(
  { random, passwords }: LogReplayDeps,
  backend: Backend,
  evidence: AuthEvidence,
): SecuredAuth {
  const { records } = new AuthStore({ backend, leases: { attachedTo: () => undefined } });
  const hasRoot = records.user(rootName)?.roles.includes(rootName) === true;
  const isSwitchedOn = !records.isEnabled && (evidence.mayBeOn || (evidence.wasEnabled && hasRoot));
  if (isSwitchedOn) records.setEnabled(true);
  if (!records.isEnabled || hasRoot) return { isEnabled: records.isEnabled, isSwitchedOn };
  const password = [0, 1].map(() => nextUint64(random).toString(16).padStart(16, '0')).join('');
  const [name, hash] = [utf8ToBytes(rootName), utf8ToBytes(passwords.hashNow(password))];
  if (records.role(rootName) === undefined) records.putRole(rootName, authpb.Role.create({ name }));
  const options = authpb.UserAddOptions.create({});
  records.putUserWithNewPassword(rootName, authpb.User.create({ name, password: hash, roles: [rootName], options }));
  return { isEnabled: true, isSwitchedOn, password };
}
