import { messageOf } from '@quorate/base';
// The SDK exports these rules only bound to `process.env` and to its own parser. But each store has its own variables,
// and that parser misses profiles that the AWS CLI finds, which would send the backup to AWS.
// @ts-expect-error The types of the module are in another folder.
import { getEndpointUrlConfig } from '../../../../../../node_modules/@smithy/core/dist-es/submodules/endpoints/middleware-endpoint/adaptors/getEndpointUrlConfig.js';
// @ts-expect-error The types of the module are in another folder.
import { ignoreConfiguredEndpointUrlsConfigSelectors } from '../../../../../../node_modules/@smithy/core/dist-es/submodules/endpoints/middleware-endpoint/adaptors/getIgnoreConfiguredEndpointUrls.js';
import { type AwsProfile, type Env, variable } from '../aws-profile.ts';
import { targetError } from '../store-error.ts';

type Values = Readonly<Record<string, string>>;

interface Selectors<Value> {
  environmentVariableSelector(env: Values): Value | undefined;
  configFileSelector(profile: Values, sections: Readonly<Record<string, Values>>): Value | undefined;
}

/** Returns the address that the variables or the profile give for a service, unless they also say to ignore it. */
export function configuredEndpoint(service: 's3' | 'sts', env: Env, profile: AwsProfile): string | undefined {
  const select = <Value>(selectors: Selectors<Value>, convert = (text: string) => text) => {
    const convertAll = (entries: Iterable<readonly [string, string | undefined]>): Values =>
      Object.fromEntries([...entries].flatMap(([name, text]) => (text === undefined ? [] : [[name, convert(text)]])));
    const values = convertAll(profile.values);
    return (
      selectors.environmentVariableSelector(convertAll(Object.keys(env).map((name) => [name, variable(env, name)]))) ??
      // The values of the profile include those of its section `services`.
      selectors.configFileSelector({ ...values, services: 'own' }, { 'services.own': values })
    );
  };
  try {
    if (select<boolean>(ignoreConfiguredEndpointUrlsConfigSelectors, (text) => text.toLowerCase())) return undefined;
  } catch (error) {
    throw targetError(messageOf(error));
  }
  return select<string>(getEndpointUrlConfig(service));
}
