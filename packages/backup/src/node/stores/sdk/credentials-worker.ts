// The thread of ask-sdk.ts. It calls one provider of the SDK, because a chain would go on to another identity.
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage } from 'node:http';
import tls from 'node:tls';
import { parentPort, workerData } from 'node:worker_threads';
import { fromHttp } from '@aws-sdk/credential-provider-http';
import { fromIni } from '@aws-sdk/credential-provider-ini';
import { fromTokenFile } from '@aws-sdk/credential-provider-web-identity';
import { CodedError, messageOf, silentLogger } from '@quorate/base';
import { fromContainerMetadata, fromInstanceMetadata } from '@smithy/credential-provider-imds';
import { HttpClient } from '../http-client.ts';
import { isRetryable, safeText, serverTimeMs } from '../response-error.ts';
import { type StoreError, targetError, transientError } from '../store-error.ts';
import type { SdkResult, SdkTask } from './ask-sdk.ts';
import { requestHandler } from './request-handler.ts';

const { provider, ca, timeoutMs } = workerData as Omit<SdkTask, 'env'>;
const { AWS_REGION = '', AWS_CONTAINER_CREDENTIALS_FULL_URI, AWS_CONTAINER_AUTHORIZATION_TOKEN } = process.env;
// The providers pass on neither the status of a response, nor the server's time, nor the text of a refusal.
let last = { status: 200, timeMs: 0, refusal: '' };
subscribe('http.client.response.finish', (event) => {
  const { response } = event as { response: IncomingMessage };
  last = { status: response.statusCode ?? 0, timeMs: serverTimeMs(response), refusal: '' };
  if (provider === 'fromHttp' && last.status >= 400) response.on('data', (chunk) => (last.refusal ||= String(chunk)));
});

async function resolveCredentials(): Promise<SdkResult> {
  // `fromHttp` has no option for CAs. This call sets those of one thread.
  if (ca !== undefined && AWS_CONTAINER_CREDENTIALS_FULL_URI?.startsWith('https:')) tls.setDefaultCACertificates([ca]);
  const client = { requestHandler: requestHandler(new HttpClient({ ca, env: process.env }), timeoutMs) };
  // The store retries.
  const limits = { timeout: timeoutMs, maxRetries: 0, clientConfig: { ...client, maxAttempts: 1 } };
  const options = { ...limits, logger: silentLogger, ec2MetadataV1Disabled: true };
  const providers = {
    // A source profile with a web identity ignores `clientConfig`.
    fromIni: () => fromIni(options)({ callerClientConfig: { ...client, region: async () => AWS_REGION } }),
    fromTokenFile: () => fromTokenFile(options)(),
    // `fromHttp` throws a TypeError for an expiration with an offset. The older provider for the same URL accepts it.
    fromHttp: () =>
      fromHttp(options)().catch((error: unknown) => {
        if (!(error instanceof TypeError)) throw error;
        return fromContainerMetadata(options)().catch(() => Promise.reject(error));
      }),
    // The provider postpones an expiration that has passed by this machine's clock, which may be wrong.
    fromInstanceMetadata: () =>
      fromInstanceMetadata(options)().then((all) => ({ ...all, expiration: all.originalExpiration ?? all.expiration })),
  };
  const { accessKeyId, secretAccessKey, sessionToken, expiration } = await providers[provider]();
  const lifetimeMs = (expiration?.getTime() ?? Infinity) - (last.timeMs || Date.now());
  return { credentials: { accessKeyId, secretAccessKey, sessionToken }, lifetimeMs };
}

function failureOf(error: unknown): StoreError {
  if (error instanceof CodedError) return error as StoreError;
  // The message of the JSON parser would quote the secrets.
  if (error instanceof SyntaxError) return transientError('the response holds no credentials');
  const safe = (text: string) => safeText(text, [AWS_CONTAINER_AUTHORIZATION_TOKEN]);
  // Without a token of IMDSv2, the SDK reports only that version 1 is turned off.
  const hasNoToken = (error as Error).name === 'InstanceMetadataV1FallbackError';
  const reason = hasNoToken ? 'the service does not respond with credentials' : safe(messageOf(error));
  const { status, refusal } = last;
  const errorOf = isRetryable(status, (error as Error).name) ? transientError : targetError;
  if (provider === 'fromIni' || provider === 'fromTokenFile') return errorOf(reason);
  return status === 200 ? transientError(reason) : errorOf(`HTTP status ${status}${refusal && `: ${safe(refusal)}`}`);
}

void resolveCredentials()
  .catch((error: unknown): SdkResult => {
    const { code, message, data } = failureOf(error);
    return { code, message, data };
  })
  .then((result) => parentPort?.postMessage(result));
