import { type Logger, messageOf } from '@quorate/base';
import { type HostVariant, readHostVariant, realRegion, s3Host } from './aws-hosts.ts';
import { type AwsProfile, type Env, readTextFile, variable } from './aws-profile.ts';
import { configuredEndpoint } from './sdk/endpoint-settings.ts';
import { targetError } from './store-error.ts';

export interface S3Config extends HostVariant {
  readonly region: string;
  /** Is missing for AWS itself. */
  readonly endpoint: URL | undefined;
  readonly addressingStyle: string | undefined;
  /** Is true if the profile asks for the dual-stack host of S3 alone, and false if it refuses that host. */
  readonly s3UsesDualStack?: boolean | undefined;
  /** Holds the certificates that replace Node's trusted CAs. */
  readonly ca: string | undefined;
}

export async function readS3Config(env: Env, profile: AwsProfile, logger: Logger): Promise<S3Config> {
  const given = variable(env, 'AWS_REGION', 'AWS_DEFAULT_REGION') ?? profile.values.get('region') ?? 'us-east-1';
  if (!isRegion(given)) throw targetError('the AWS region is not a name such as eu-west-1');
  const caFile = variable(env, 'AWS_CA_BUNDLE') ?? profile.values.get('ca_bundle');
  const endpoint = customEndpoint('s3', env, profile);
  // Another server may give its region any name.
  const { region, isFips } = endpoint === undefined ? realRegion(given) : { region: given, isFips: false };
  const forS3 = profile.values.get('s3.use_dualstack_endpoint')?.toLowerCase();
  const hasVariable = variable(env, 'AWS_USE_DUALSTACK_ENDPOINT') !== undefined;
  const config: S3Config = {
    ...readHostVariant(env, profile, logger),
    ...(isFips && { usesFips: true }),
    s3UsesDualStack: forS3 === undefined || hasVariable ? undefined : forS3 === 'true',
    region,
    endpoint,
    addressingStyle: profile.values.get('s3.addressing_style'),
    ca: caFile === undefined ? undefined : await readCaBundle(caFile),
  };
  // A region without such a host fails here, before the first request.
  if (endpoint === undefined) awsEndpoint(config);
  else if (config.usesFips === true || (config.s3UsesDualStack ?? config.usesDualStack) === true) {
    // The SDKs fail here. But a machine may have these settings for all its programs, and the address is more specific.
    logger.warn('the settings for FIPS and dual-stack endpoints do not apply to a given address of S3', {
      endpoint: endpoint.origin,
    });
  }
  return config;
}

/** A region becomes a part of a host name. */
export function isRegion(text: string): boolean {
  return /^[\w-]{1,63}$/.test(text);
}

export function customEndpoint(service: 's3' | 'sts', env: Env, profile: AwsProfile): URL | undefined {
  const text = configuredEndpoint(service, env, profile);
  if (text === undefined) return undefined;
  const isSource = (name: string) => name.startsWith('AWS_ENDPOINT_URL') && variable(env, name) === text;
  const source = Object.keys(env).find(isSource) ?? 'endpoint_url in the AWS profile';
  if (text.includes('@')) throw targetError(`${source} must not contain credentials`);
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) {
    throw targetError(`${source} is not a URL that starts with https:// or http://`);
  }
  return new URL(text);
}

function awsEndpoint({ region, usesFips, usesDualStack, s3UsesDualStack }: S3Config): URL {
  return new URL(`https://${s3Host(region, { usesFips, usesDualStack: s3UsesDualStack ?? usesDualStack })}`);
}

/** Returns the URL of a bucket, whose path ends with a slash. */
export function bucketUrl(config: S3Config, bucket: string): URL {
  const { endpoint, addressingStyle } = config;
  const url = new URL(endpoint ?? awsEndpoint(config));
  // The certificates of AWS do not cover a host name with further dots.
  const fitsAwsHost = endpoint === undefined && /^[a-z0-9-]+$/.test(bucket);
  const isVirtual = addressingStyle === 'virtual' || (fitsAwsHost && addressingStyle !== 'path');
  if (isVirtual) url.hostname = `${bucket}.${url.hostname}`;
  // The setter ignores a name before an IP address.
  const isInHost = isVirtual && url.hostname.startsWith(`${bucket}.`);
  url.pathname = `${url.pathname.replace(/\/+$/, '')}/${isInHost ? '' : `${bucket}/`}`;
  return url;
}

async function readCaBundle(file: string): Promise<string> {
  const text = await readTextFile(file).catch((error: unknown) => {
    throw targetError(`cannot read AWS_CA_BUNDLE: ${messageOf(error)}`, error);
  });
  if (!text.includes('CERTIFICATE-----'))
    throw targetError(`AWS_CA_BUNDLE: ${file} holds no certificate in PEM format`);
  return text;
}
