import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describeError, failureText } from '../describe-error.ts';
import { ExitError, exitCodes } from './command.ts';

/** Listens at the value of the flag `--listen-addr`. @returns the URL of the server, without a path */
export async function listen(server: Server, flagValue: string): Promise<string> {
  const [, host = '', port = ''] = /^([^/]*):(\d+)$/.exec(flagValue) ?? [];
  if (port === '' || Number(port) > 65_535)
    throw new ExitError(exitCodes.badArguments, '--listen-addr must have the form host:port, with a port up to 65535', {
      advice: `Write for example --listen-addr=127.0.0.1:${/^\d{1,4}$/.test(flagValue) ? flagValue : 8080}.`,
    });
  await new Promise<void>((resolve, reject) => {
    server.on('error', reject);
    server.listen(Number(port), host.replace(/^\[|\]$/g, ''), resolve);
  }).catch((error: unknown) => {
    throw new ExitError(exitCodes.failure, describeError(error), { cause: error, problem: failureText(error) });
  });
  const { address, family, port: bound } = server.address() as AddressInfo;
  return `http://${family === 'IPv6' ? `[${address}]` : address}:${bound}`;
}
