import { messageOf } from '@quorate/base';
import { createLogger } from '@quorate/telemetry/node';
import { notifyServiceManager } from '../service-manager.ts';
import { stopOnSignals } from '../signals.ts';
import { type ProxyConfig, readProxyFlags } from './proxy-flags.ts';
import { startProxy } from './start-proxy.ts';

/** Runs `quorate grpc-proxy ...` until a signal stops it. */
export async function grpcProxy(args: readonly string[]): Promise<void> {
  let config: ProxyConfig | { readonly text: string };
  try {
    config = readProxyFlags(args);
  } catch (error) {
    refuse(error);
    return;
  }
  if ('text' in config) {
    process.stdout.write(config.text);
    return;
  }
  const logger = createLogger({ level: config.isVerbose ? 'debug' : 'info', format: 'json', outputs: [] });
  try {
    const proxy = await startProxy(config, logger);
    stopOnSignals(proxy, logger, true);
    await notifyServiceManager(logger, process.env);
  } catch (error) {
    refuse(error);
    // Open connections would keep the process alive.
    process.exit(1);
  }
}

function refuse(error: unknown): void {
  process.stderr.write(`${messageOf(error)}\n`);
  process.exitCode = 1;
}
