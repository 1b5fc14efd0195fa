// The SDK exports these rules only bound to `process.env` and to its own parser. But each store has its own variables,
// and that parser misses profiles that the AWS CLI finds, which would send the backup to AWS. In a bundle,
// scripts/bundling.ts replaces this file with the two modules.
import { createRequire } from 'node:module';

export type Values = Readonly<Record<string, string>>;

export interface Selectors<Value> {
  environmentVariableSelector(env: Values): Value | undefined;
  configFileSelector(profile: Values, sections: Readonly<Record<string, Values>>): Value | undefined;
}

const load = createRequire(import.meta.resolve('@smithy/core/package.json'));
const folder = './dist-es/submodules/endpoints/middleware-endpoint/adaptors';

export const getEndpointUrlConfig: (service: string) => Selectors<string> = load(
  `${folder}/getEndpointUrlConfig.js`,
).getEndpointUrlConfig;

export const ignoreConfiguredEndpointUrlsConfigSelectors: Selectors<boolean> = load(
  `${folder}/getIgnoreConfiguredEndpointUrls.js`,
).ignoreConfiguredEndpointUrlsConfigSelectors;
