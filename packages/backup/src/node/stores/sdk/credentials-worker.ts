// The thread of ask-sdk.ts. It has its own `process.env` and its own modules, so its changes affect no other code.
import { subscribe } from 'node:diagnostics_channel';
import http from 'node:http';
import tls from 'node:tls';
import { parentPort, workerData } from 'node:worker_threads';
import { defaultProvider } from '@aws-sdk/credential-provider-node';
import { CodedError, messageOf } from '@quorate/base';
import { HttpClient } from '../http-client.ts';
import { safeText } from '../response-error.ts';
import { type StoreError, targetError, transientError } from '../store-error.ts';
import type { SdkResult, SdkTask } from './ask-sdk.ts';
import { requestHandler } from './request-handler.ts';

const { provider, ca, timeoutMs } = workerData as Omit<SdkTask, 'env'>;
/** The SDK names only in its log why a provider has failed. */
let reason: string | undefined;
let hasBegun = false;
/** The status of the last response, which the SDK's chain does not pass on. */
let status = 200;
/** The time of the last server. The clock of this machine may be wrong. */
let serverMs = Number.NaN;
/** The start of the last refusal, which the chain does not pass on either. */
let refusal = '';
subscribe('http.client.response.finish', (event) => {
  const { response } = event as { response: http.IncomingMessage };
  status = response.statusCode ?? status;
  serverMs = Date.parse(response.headers.date ?? '');
  if (status < 400) return;
  // A listener would take the body from the SDK.
  const push = response.push.bind(response);
  response.push = (chunk: Buffer | null) => {
    refusal = chunk?.toString() ?? refusal;
    response.push = push;
    return push(chunk);
  };
});

/** Some agents of containers write the time with an offset, as RFC 3339 allows. The SDK accepts only `Z`. */
function acceptTimeOffsets(): void {
  const { parse } = JSON;
  const inUtc = (key: string, value: unknown) =>
    (key === 'Expiration' && typeof value === 'string' && new Date(value).toJSON()) || value;
  JSON.parse = (text, reviver = inUtc) => parse(text, reviver);
}

/** Ends the SDK's chain after the chosen provider, because the next provider would give another identity. */
function followChain(line: unknown): void {
  const [, next] = /defaultProvider::(\w+)$/.exec(String(line)) ?? [];
  if (hasBegun && next !== undefined) throw new Error(reason ?? 'the source has given no credentials');
  hasBegun ||= next === provider;
  if (hasBegun) reason ??= /^@smithy\/property-provider -> (?!AWS_EC2_METADATA_V1)(.*)/s.exec(String(line))?.[1];
}

async function resolveCredentials(): Promise<SdkResult> {
  // Under NODE_USE_ENV_PROXY, the default agent would send the requests for the role of this machine to a proxy.
  http.globalAgent = new http.Agent();
  acceptTimeOffsets();
  if (ca !== undefined) {
    // The provider for containers has no option for AWS_CA_BUNDLE.
    const { createSecureContext } = tls;
    tls.createSecureContext = (options) => createSecureContext({ ...options, ca });
  }
  const handler = requestHandler(new HttpClient({ ca, env: process.env }), timeoutMs);
  // The store retries.
  const { accessKeyId, secretAccessKey, sessionToken, expiration } = await defaultProvider({
    logger: { debug: followChain, info() {}, warn() {}, error() {} },
    clientConfig: { requestHandler: handler, maxAttempts: 1 },
    maxRetries: 0,
    timeout: timeoutMs,
    ec2MetadataV1Disabled: true,
  })();
  const lifetimeMs = (expiration?.getTime() ?? Infinity) - (serverMs || Date.now());
  return { credentials: { accessKeyId, secretAccessKey, sessionToken }, lifetimeMs };
}

function failureOf(error: unknown): StoreError {
  if (error instanceof CodedError) return error as StoreError;
  // The message of the JSON parser would quote the secrets.
  if (error instanceof SyntaxError) return transientError('the response holds no credentials');
  const isBusy = status >= 500 || status === 429;
  if (provider !== 'remoteProvider') return (isBusy ? transientError : targetError)(safeText(messageOf(error), []));
  const text = safeText(refusal, [process.env.AWS_CONTAINER_AUTHORIZATION_TOKEN]);
  if (status !== 200) return (isBusy ? transientError : targetError)(`HTTP status ${status}${text && `: ${text}`}`);
  return transientError(safeText(reason ?? 'the service does not respond with credentials', []));
}

void resolveCredentials()
  .catch((error: unknown): SdkResult => {
    const { code, message, data } = failureOf(error);
    return { code, message, data };
  })
  .then((result) => parentPort?.postMessage(result));
