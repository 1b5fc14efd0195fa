import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { CodedError } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { type Env, variable } from '../aws-profile.ts';
import { type Credentials, type IssuedCredentials, withLifetime } from '../credentials-cache.ts';
import { type StoreError, storeError } from '../store-error.ts';
import { workerScript } from './worker-script.ts';

export interface SdkTask {
  readonly provider: 'fromIni' | 'fromTokenFile' | 'fromHttp' | 'fromInstanceMetadata';
  readonly env: Env;
  readonly ca: string | undefined;
  /** Limits each silence of a server. */
  readonly timeoutMs: number;
  /** Limits the whole task, because the SDK waits for a `credential_process` forever. */
  readonly totalMs: number;
}

export type SdkResult =
  { readonly credentials: Credentials; readonly lifetimeMs: number } | Pick<StoreError, 'code' | 'message' | 'data'>;

/**
 * Runs the AWS SDK in a thread that ends with the task. The SDK reads only `process.env` and cannot be cancelled, but
 * each store has its own variables and must be able to close.
 */
export async function askSdk({ env, ...task }: SdkTask, signal: AbortSignal): Promise<IssuedCredentials> {
  signal.throwIfAborted();
  // Under NODE_USE_ENV_PROXY, Node.js would send the requests for the role of this machine to a proxy.
  const execArgv = process.allowedNodeEnvironmentFlags.has('--use-env-proxy') ? ['--no-use-env-proxy'] : undefined;
  const worker = new Worker(workerScript(), { eval: true, env: sdkVariables(env), execArgv, workerData: task });
  const onTimeout = () => worker.emit('error', storeError(`there is no result after ${task.totalMs / 1000} s`));
  const timer = nodeClock.setTimer(task.totalMs, onTimeout);
  // A failure after the result must not end the process.
  worker.on('error', () => {});
  try {
    const [result] = (await once(worker, 'message', { signal })) as [SdkResult];
    if ('code' in result) throw new CodedError(result.code, result.message, { data: result.data });
    return withLifetime(result.credentials, result.lifetimeMs);
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    timer.cancel();
    void worker.terminate();
  }
}

function sdkVariables(env: Env): Record<string, string> {
  // The warning is about later versions of the SDK than the bundled version.
  const variables: Record<string, string> = { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' };
  for (const [name, given] of Object.entries(env)) {
    const value = name.startsWith('AWS_') ? variable(env, name) : given;
    // A thread rejects some options of a process.
    if (value !== undefined && name !== 'NODE_OPTIONS') variables[name] = value;
  }
  return variables;
}
