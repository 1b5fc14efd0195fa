import { messageOf } from '@quorate/base';
import { type AwsProfile, type Env, readProfile, variable } from './aws-profile.ts';
import type { Credentials, CredentialsSource, IssuedCredentials } from './credentials-cache.ts';
import {
  containerCredentials,
  containerEndpoint,
  instanceCredentials,
  instanceEndpoint,
  type RoleAddresses,
  type RoleDeps,
} from './role-credentials.ts';
import { awsEndpoint, customEndpoint } from './s3-config.ts';
import type { S3Limits } from './s3-limits.ts';
import { detailsOf, targetError } from './store-error.ts';
import { assumeRole } from './web-identity.ts';

const rereadMs = 60_000;
const keysAdvice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
const unsupportedSettings = ['role_arn', 'credential_process', 'sso_session', 'sso_start_url'];

interface CredentialsOptions {
  readonly env: Env;
  readonly profile: AwsProfile;
  readonly region: string;
  readonly limits: S3Limits;
  readonly addresses: RoleAddresses;
}

/**
 * Chooses the source in the order of the AWS CLI: keys in variables, a web identity, keys in the profile, the role of a
 * container, the role of an instance. The user learns of missing credentials here, before the first request to S3.
 */
export async function chooseCredentials(deps: RoleDeps, options: CredentialsOptions): Promise<CredentialsSource> {
  const { env, profile, region, limits, addresses } = options;
  const { timeoutMs } = limits;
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

  if (keysOfProfile(profile) !== undefined) return () => rereadKeys(env);
  const container = containerEndpoint(env, addresses);
  if (container !== undefined) return () => containerCredentials(deps, { endpoint: container, env, timeoutMs });
  return instanceSource(deps, options);
}

/** No variable shows that a machine is an instance of EC2, so this asks the metadata service at once. */
async function instanceSource(deps: RoleDeps, options: CredentialsOptions): Promise<CredentialsSource> {
  const { env, profile, limits, addresses } = options;
  const endpoint = instanceEndpoint(env, profile, addresses);
  if (endpoint === undefined) throw noCredentialsError(profile);
  const probe = () => instanceCredentials(deps, { endpoint, timeoutMs: limits.probeTimeoutMs });
  await probe()
    .catch((error: unknown) => (detailsOf(error).isTransient === true ? probe() : Promise.reject(error)))
    .catch((error: unknown) => {
      throw noCredentialsError(profile, ` (${messageOf(error)})`);
    });
  return () => instanceCredentials(deps, { endpoint, timeoutMs: limits.timeoutMs });
}

async function rereadKeys(env: Env): Promise<IssuedCredentials> {
  const profile = await readProfile(env);
  const keys = keysOfProfile(profile);
  if (keys === undefined) throw noCredentialsError(profile);
  return withoutExpiry(keys, rereadMs);
}

function withoutExpiry(credentials: Credentials, refreshAfterMs: number): IssuedCredentials {
  return { credentials, refreshAfterMs, expiresAfterMs: Infinity };
}

function keysOfProfile({ name, values }: AwsProfile): Credentials | undefined {
  const keys = keysOf((key) => values.get(key.toLowerCase()));
  // With a role, the keys of the profile belong to another identity than the intended one.
  if (keys !== undefined && !values.has('role_arn')) return keys;
  // The role of the machine would be another identity too.
  const unsupported = unsupportedSettings.find((key) => values.has(key));
  if (unsupported === undefined) return undefined;
  throw targetError(`the AWS profile "${name}" uses ${unsupported}, which is not supported: ${keysAdvice}`);
}

function noCredentialsError({ name, credentialsFile }: AwsProfile, detail = ''): Error {
  const places = `in the environment or in the profile "${name}" of ${credentialsFile}`;
  return targetError(`there are no credentials for S3 ${places}: ${keysAdvice}${detail}`);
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
