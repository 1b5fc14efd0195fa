import { messageOf } from '@quorate/base';
import { openLog, reportRefusal } from '../command-flags.ts';
import type { Program } from '../command-line/command.ts';
import { tellPerson } from '../command-line/tell-person.ts';
import { notifyServiceManager } from '../service-manager.ts';
import { stopOnSignals } from '../signals.ts';
import { readProxyFlags } from './proxy-flags.ts';
import { startProxy } from './start-proxy.ts';

/** Runs `quorate grpc-proxy ...` until a signal stops it. @returns the exit code */
export async function grpcProxy(args: readonly string[], program: Program): Promise<number> {
  let config: ReturnType<typeof readProxyFlags>;
  try {
    config = readProxyFlags(args);
  } catch (error) {
    reportRefusal(program, error, messageOf(error));
    return 1;
  }
  if ('text' in config) program.stdout.write(config.text);
  if ('text' in config) return 0;
  const logger = openLog(program, config.isVerbose);
  try {
    const proxy = await startProxy(config, logger);
    stopOnSignals(proxy, logger, true);
    await notifyServiceManager(logger, program.env);
    tellPerson(program, `The gRPC proxy is ready on ${proxy.address}. Stop: Ctrl-C.`);
    return 0;
  } catch (error) {
    reportRefusal(program, error, messageOf(error));
    program.exit?.(1);
    return 1;
  }
}
