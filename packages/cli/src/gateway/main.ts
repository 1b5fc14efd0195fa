import { NodeRandom } from '@quorate/base/node';
import { listed } from '@quorate/text-formats';
import { CommandUsageError, openLog, reportRefusal } from '../command-flags.ts';
import type { Program } from '../command-line/command.ts';
import { tellPerson } from '../command-line/tell-person.ts';
import { describeError } from '../describe-error.ts';
import { DiscoveryError } from '../discover-servers.ts';
import { notifyServiceManager } from '../service-manager.ts';
import { EndpointPicker } from './endpoint-picker.ts';
import { findEndpoints, GatewayError, refuseSelfForwarding, splitAddress } from './endpoints.ts';
import { type GatewayConfig, readGatewayFlags } from './gateway-flags.ts';
import { type Forwarder, startForwarder } from './tcp-forwarder.ts';

/** Runs `quorate gateway ...`, which forwards connections until a signal ends the process. @returns the exit code */
export async function gateway(args: readonly string[], program: Program): Promise<number> {
  try {
    const config = readGatewayFlags(args);
    if ('text' in config) program.stdout.write(config.text);
    return 'text' in config ? 0 : await run(config, args, program);
  } catch (error) {
    if (error instanceof CommandUsageError) reportRefusal(program, error, error.message);
    else if (error instanceof GatewayError || error instanceof DiscoveryError)
      reportRefusal(program, error, error.message, program.stdout);
    else throw error;
    return 1;
  }
}

async function run(config: GatewayConfig, args: readonly string[], program: Program): Promise<number> {
  const logger = openLog(program);
  logger.info('Running: ', { args: ['quorate', 'gateway', ...args] });
  const endpoints = await findEndpoints(logger, config);
  await refuseSelfForwarding(config.listenAddress, endpoints);
  const address = splitAddress(config.listenAddress) as { host: string; port: number };
  const picker = new EndpointPicker(endpoints, new NodeRandom());
  let forwarder: Forwarder;
  try {
    forwarder = await startForwarder(logger, picker, { ...address, retryDelayMs: config.retryDelayMs });
  } catch (error) {
    reportRefusal(program, error, describeError(error));
    return 1;
  }
  await notifyServiceManager(logger, program.env);
  const targets = endpoints.map(({ host, port }) => `${host}:${port}`);
  logger.info('ready to proxy client requests', { endpoints: targets, 'listen-port': forwarder.port });
  tellPerson(
    program,
    `The gateway is ready on ${address.host}:${forwarder.port}, and forwards to ${listed(targets)}. Stop: Ctrl-C.`,
  );
  return 0;
}
