import { partition } from '@aws-sdk/core/client';
import type { Logger } from '@quorate/base';
import { type AwsProfile, type Env, variable } from './aws-profile.ts';
import { targetError } from './store-error.ts';

/**
 * Chooses among the hosts that a service of AWS has in one region. A setting that the user has not given is missing.
 */
export interface HostVariant {
  readonly usesFips?: boolean | undefined;
  readonly usesDualStack?: boolean | undefined;
}

export function readHostVariant(env: Env, { values }: AwsProfile, logger: Logger): HostVariant {
  const read = (name: string): boolean | undefined => {
    const text = (variable(env, `AWS_${name.toUpperCase()}`) ?? values.get(name))?.toLowerCase();
    if (text === undefined) return undefined;
    if (text !== 'true' && text !== 'false')
      logger.warn('a setting of AWS is neither true nor false, and counts as false', { setting: name });
    return text === 'true';
  };
  return { usesFips: read('use_fips_endpoint'), usesDualStack: read('use_dualstack_endpoint') };
}

/** Returns the variables from which the SDK chooses the hosts of STS and SSO. The SDK reads only lower case. */
export function hostVariables({ usesFips, usesDualStack }: HostVariant): Env {
  return {
    ...(usesFips !== undefined && { AWS_USE_FIPS_ENDPOINT: String(usesFips) }),
    ...(usesDualStack !== undefined && { AWS_USE_DUALSTACK_ENDPOINT: String(usesDualStack) }),
  };
}

/** Resolves the names that the SDKs accept in place of a region, such as `fips-us-east-1` and `aws-global`. */
export function realRegion(name: string): { readonly region: string; readonly isFips: boolean } {
  const region = name.replace(/^fips-|-fips$/, '');
  return { region: region === 'aws-global' ? 'us-east-1' : region, isFips: region !== name };
}

/** Follows the SDK's rules for S3. Unlike other services, S3 has its dual-stack hosts in the ordinary domain. */
export function s3Host(region: string, { usesFips, usesDualStack }: HostVariant): string {
  const { name, dnsSuffix } = partition(region);
  if (usesFips === true && name === 'aws-cn')
    throw targetError(`S3 has no FIPS endpoint in the region ${region}: set AWS_USE_FIPS_ENDPOINT to false`);
  return `s3${usesFips === true ? '-fips' : ''}${usesDualStack === true ? '.dualstack' : ''}.${region}.${dnsSuffix}`;
}
