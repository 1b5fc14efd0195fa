import { devNull } from 'node:os';
import { messageOf } from '@quorate/base';
import { hostVariables } from './aws-hosts.ts';
import { type AwsProfile, type Env, readProfile, readTextFile, variable } from './aws-profile.ts';
import type { Credentials, CredentialsSource, IssuedCredentials } from './credentials-cache.ts';
import { customEndpoint, type S3Config } from './s3-config.ts';
import type { S3Limits } from './s3-limits.ts';
import { askSdk, type SdkTask } from './sdk/ask-sdk.ts';
import { targetError, withContext } from './store-error.ts';

const rereadMs = 60_000;
const keysAdvice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
const profileSources = ['role_arn', 'credential_process', 'sso_session', 'sso_start_url', 'login_session'];

interface CredentialsOptions {
  readonly env: Env;
  readonly profile: AwsProfile;
  readonly config: S3Config;
  readonly limits: S3Limits;
}

/**
 * Chooses the source in the order of the AWS CLI, which differs from the order of the SDK: keys in variables, a web
 * identity, the profile, the role of a container, the role of an instance. The SDK gets all but fixed keys. The user
 * learns of missing credentials here, before the first request to S3.
 */
export async function chooseCredentials(signal: AbortSignal, options: CredentialsOptions): Promise<CredentialsSource> {
  const { env, profile, config, limits } = options;
  const fixed = keysOf((name) => variable(env, name));
  if (fixed !== undefined) return async () => withoutExpiry(fixed, Infinity);

  const ask = (provider: SdkTask['provider'], what: string, more: Env = {}, timeoutMs = limits.timeoutMs) => {
    const all = { ...env, AWS_PROFILE: profile.name, AWS_REGION: config.region, ...more };
    const task = { provider, env: all, ca: config.ca, timeoutMs, totalMs: limits.credentialsTimeoutMs };
    return askSdk(task, signal).catch((error: unknown) => Promise.reject(withContext(`cannot get ${what}`, error)));
  };
  const identity = webIdentity(options);
  if (identity !== undefined) return () => ask('fromTokenFile', `the role ${identity.AWS_ROLE_ARN}`, identity);
  if (keysOfProfile(profile) !== undefined) return () => rereadKeys(env);
  const metadata = metadataVariables(options);
  if (profileSources.some((key) => profile.values.has(key))) {
    // For a `credential_source`, the SDK ignores that the service is turned off, but it cannot connect to this text.
    const more = { ...hostVariables(config), ...(metadata ?? { AWS_EC2_METADATA_SERVICE_ENDPOINT: 'disabled' }) };
    return () => ask('fromIni', `the credentials of the AWS profile "${profile.name}"`, more);
  }
  if (variable(env, 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI', 'AWS_CONTAINER_CREDENTIALS_FULL_URI') !== undefined)
    return async () => ask('fromHttp', 'the role of the container', await containerToken(env));

  if (metadata === undefined) throw noCredentialsError(profile);
  const askInstance = (timeoutMs?: number) =>
    ask('fromInstanceMetadata', 'the role of an EC2 instance', metadata, timeoutMs);
  // No variable shows that a machine is an instance of EC2, so this asks the metadata service at once.
  await askInstance(limits.probeTimeoutMs)
    .catch(() => askInstance(limits.probeTimeoutMs))
    .catch((error: unknown) => Promise.reject(noCredentialsError(profile, ` (${messageOf(error)})`)));
  return askInstance;
}

/** Returns the SDK's variables for a web identity. They hide the profile, which could change the endpoint. */
export function webIdentity(options: CredentialsOptions): Env | undefined {
  const [tokenFile, roleArn] = [settingOf(options, 'WEB_IDENTITY_TOKEN_FILE'), settingOf(options, 'ROLE_ARN')];
  if (tokenFile === undefined) return undefined;
  if (roleArn === undefined) throw targetError('AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not');
  const endpoint = customEndpoint('sts', options.env, options.profile)?.href;
  // The request has no signature, so these settings only choose an endpoint. The SDK rejects some beside a given one.
  const neutral = { AWS_REGION: 'us-east-1', AWS_USE_FIPS_ENDPOINT: undefined, AWS_USE_DUALSTACK_ENDPOINT: undefined };
  return {
    ...(endpoint === undefined ? hostVariables(options.config) : neutral),
    AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile,
    AWS_ROLE_ARN: roleArn,
    AWS_ROLE_SESSION_NAME: settingOf(options, 'ROLE_SESSION_NAME') ?? 'quorate-backup',
    AWS_ENDPOINT_URL: undefined,
    AWS_ENDPOINT_URL_STS: endpoint,
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  };
}

/**
 * Returns the SDK's variables for the metadata service of EC2, unless the service is turned off. A process that has
 * turned it off stays away from its default address, even if it gives a store other variables.
 */
function metadataVariables(options: CredentialsOptions): Env | undefined {
  const isOff = (each: Env) => variable(each, 'AWS_EC2_METADATA_DISABLED')?.toLowerCase() === 'true';
  const endpoint = settingOf(options, 'EC2_METADATA_SERVICE_ENDPOINT');
  if (isOff(options.env) || (endpoint === undefined && isOff(process.env))) return undefined;
  const isIpv6 = settingOf(options, 'EC2_METADATA_SERVICE_ENDPOINT_MODE')?.toLowerCase() === 'ipv6';
  return {
    AWS_EC2_METADATA_SERVICE_ENDPOINT: endpoint,
    AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE: isIpv6 ? 'IPv6' : 'IPv4',
  };
}

function settingOf({ env, profile }: CredentialsOptions, name: string): string | undefined {
  return variable(env, `AWS_${name}`) ?? profile.values.get(name.toLowerCase());
}

/** Passes the token as a variable, because the SDK fails on a line break at the end of the file. */
async function containerToken(env: Env): Promise<Env> {
  const name = 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE';
  const file = variable(env, name);
  if (file === undefined) return {};
  const token = await readTextFile(file).catch((error: unknown) => {
    throw targetError(`cannot read ${name}: ${messageOf(error)}`, error);
  });
  return { [name]: undefined, AWS_CONTAINER_AUTHORIZATION_TOKEN: token };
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
  if (!values.has('role_arn')) return keysOf((key) => values.get(key.toLowerCase()));
  if (values.has('source_profile') !== values.has('credential_source')) return undefined;
  // The SDK would use the keys of the profile, which belong to another identity than the role.
  throw targetError(`the AWS profile "${name}" has role_arn, and needs either source_profile or credential_source`);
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
