import { type AwsProfile, type Env, readProfile, variable } from './aws-profile.ts';
import type { Credentials, CredentialsSource, IssuedCredentials } from './credentials-cache.ts';
import type { HttpClient } from './http-client.ts';
import { awsEndpoint, customEndpoint } from './s3-config.ts';
import { targetError } from './store-error.ts';
import { assumeRole } from './web-identity.ts';

const rereadMs = 60_000;
const unsupportedSettings = ['role_arn', 'credential_process', 'sso_session', 'sso_start_url'];

/** Chooses the source in the order of the AWS CLI: keys in variables, a web identity, keys in the profile. It does no I/O. */
export function chooseCredentials(
  deps: { readonly http: HttpClient; readonly signal: AbortSignal },
  options: { readonly env: Env; readonly profile: AwsProfile; readonly region: string; readonly timeoutMs: number },
): CredentialsSource {
  const { env, profile, region, timeoutMs } = options;
  const fixed = keysOf((name) => variable(env, name));
  if (fixed !== undefined) return async () => withoutExpiry(fixed, Infinity);

  const setting = (name: string, inProfile: string) => variable(env, name) ?? profile.values.get(inProfile);
  const tokenFile = setting('AWS_WEB_IDENTITY_TOKEN_FILE', 'web_identity_token_file');
  if (tokenFile !== undefined) {
    const roleArn = setting('AWS_ROLE_ARN', 'role_arn');
    if (roleArn === undefined) throw targetError('AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not');
    const sessionName = setting('AWS_ROLE_SESSION_NAME', 'role_session_name') ?? 'quorate-backup';
    const endpoint = customEndpoint('sts', env, profile) ?? awsEndpoint('sts', region);
    return () => assumeRole(deps, { endpoint, tokenFile, roleArn, sessionName, timeoutMs });
  }

  // The user learns of missing keys before the first request.
  keysOfProfile(profile);
  return async () => withoutExpiry(keysOfProfile(await readProfile(env)), rereadMs);
}

function withoutExpiry(credentials: Credentials, refreshAfterMs: number): IssuedCredentials {
  return { credentials, refreshAfterMs, expiresAfterMs: Infinity };
}

function keysOfProfile({ name, credentialsFile, values }: AwsProfile): Credentials {
  const keys = keysOf((key) => values.get(key.toLowerCase()));
  // With a role, the keys of the profile belong to another identity than the intended one.
  if (keys !== undefined && !values.has('role_arn')) return keys;
  const unsupported = unsupportedSettings.find((key) => values.has(key));
  const cause =
    unsupported === undefined
      ? `there are no credentials for S3 in the environment or in the profile "${name}" of ${credentialsFile}`
      : `the AWS profile "${name}" uses ${unsupported}, which is not supported`;
  throw targetError(`${cause}: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`);
}

function keysOf(get: (name: string) => string | undefined): Credentials | undefined {
  const accessKeyId = get('AWS_ACCESS_KEY_ID');
  const secretAccessKey = get('AWS_SECRET_ACCESS_KEY');
  const sessionToken = get('AWS_SESSION_TOKEN');
  if (accessKeyId === undefined && secretAccessKey === undefined) return undefined;
  if (accessKeyId === undefined) throw targetError('AWS_SECRET_ACCESS_KEY is set, but AWS_ACCESS_KEY_ID is not');
  if (secretAccessKey === undefined) throw targetError('AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not');
  if (/[^ -~]/.test(accessKeyId + (sessionToken ?? ''))) {
    throw targetError('AWS_ACCESS_KEY_ID or AWS_SESSION_TOKEN contains a line break or another invalid character');
  }
  return { accessKeyId, secretAccessKey, sessionToken };
}
