import { randomBytes } from 'node:crypto';
import { CodedError } from '@quorate/base';
import { readSecretFile } from './secret-file.ts';

/** Returns the first password of root. Without a file, nobody knows it. @throws CodedError config/start */
export async function readRootPassword(path: string, acceptsCertificates: boolean): Promise<string> {
  if (path === '' && !acceptsCertificates)
    throw new CodedError(
      'config/start',
      'root could not log in; add --initial-root-password-file or --client-cert-auth with --trusted-ca-file and an https URL',
    );
  if (path === '') return randomBytes(32).toString('hex');
  // `ctl --password-file` also reads the first line.
  const [password = ''] = (await readSecretFile('initial-root-password-file', path)).split(/[\r\n]/);
  // The operator could never type such a password, and would be locked out.
  if (/[\p{Cc}\ufffd]/u.test(password))
    throw new CodedError(
      'config/start',
      `${path} must have the password without control characters, in UTF-8 or in UTF-16 with a byte order mark`,
    );
  return password;
}
