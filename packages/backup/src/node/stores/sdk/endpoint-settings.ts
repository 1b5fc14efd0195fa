import { messageOf } from '@quorate/base';
import { type AwsProfile, type Env, variable } from '../aws-profile.ts';
import { targetError } from '../store-error.ts';
import {
  getEndpointUrlConfig,
  ignoreConfiguredEndpointUrlsConfigSelectors,
  type Selectors,
  type Values,
} from './endpoint-rules.ts';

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
    if (select(ignoreConfiguredEndpointUrlsConfigSelectors, (text) => text.toLowerCase())) return undefined;
  } catch (error) {
    throw targetError(messageOf(error));
  }
  return select(getEndpointUrlConfig(service));
}
