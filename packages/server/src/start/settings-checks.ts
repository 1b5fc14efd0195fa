// The start and `checkMember` share these steps. None of them changes anything.
import { type Clock, CodedError, type Logger, type Random } from '@quorate/base';
import { isSecure, type MemberUrl } from '@quorate/text-formats';
import { makeBcryptHashing } from '../auth/node/bcrypt-hashing.ts';
import { makeTokenProvider } from '../auth/node/make-token-provider.ts';
import { Passwords } from '../auth/passwords.ts';
import type { MemberConfig } from '../config/config.ts';
import { ignoredRestriction } from '../config/ignored-restrictions.ts';
import { readJoinToken } from './join-token.ts';
import { readRootPassword } from './root-password.ts';

/** @throws CodedError tls/config if the member would ignore a setting that restricts access */
export function checkRestrictions(config: MemberConfig): void {
  const ignored = ignoredRestriction(config);
  if (ignored !== undefined) throw new CodedError('tls/config', ignored);
}

/** @throws CodedError config/start */
export function checkRetention({ autoCompactionProblem }: MemberConfig): void {
  if (autoCompactionProblem === '') return;
  const message = `error parsing CompactionRetention: ${autoCompactionProblem}`;
  throw new CodedError('config/start', message, { reason: 'config/retention' });
}

export const clientUrlsOf = (config: MemberConfig): readonly MemberUrl[] => [
  ...config.listenClientUrls,
  ...config.listenClientHttpUrls,
];

/** Reads the keys and secrets of a member. @throws CodedError config/start, auth/token-options, auth/token-keys */
export async function readCredentials(
  deps: { readonly clock: Clock; readonly logger: Logger; readonly random: Random },
  config: MemberConfig,
) {
  const { initialAuth, clientTls, listenClientUrls } = config;
  const acceptsCertificates = clientTls.clientCertAuth && listenClientUrls.some(isSecure);
  return {
    tokens: makeTokenProvider(deps, config.authToken, config.authTokenTtlSeconds),
    passwords: new Passwords(makeBcryptHashing(config.bcryptCost, deps.logger)),
    initialRootPassword: initialAuth && (() => readRootPassword(initialAuth.passwordFile, acceptsCertificates)),
    joinToken: await readJoinToken(config.autopilot?.joinTokenFile ?? ''),
  };
}
