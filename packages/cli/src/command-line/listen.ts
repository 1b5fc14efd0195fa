import type { Server } from 'node:http';
import { bindServer } from '@quorate/transport/node';
import { describeError, failureText } from '../describe-error.ts';
import { ExitError, exitCodes } from './command.ts';

/** Listens at the value of the flag `--listen-addr`. @returns the URL of the server, without a path */
export async function listen(server: Server, flagValue: string): Promise<string> {
  const [, host = '', port = ''] = /^([^/]*):(\d+)$/.exec(flagValue) ?? [];
  if (port === '' || Number(port) > 65_535)
    throw new ExitError(exitCodes.badArguments, '--listen-addr must have the form host:port, with a port up to 65535', {
      advice: `Write for example --listen-addr=127.0.0.1:${/^\d{1,4}$/.test(flagValue) ? flagValue : 8080}.`,
    });
  const { address } = await bindServer(server, { host: host.replace(/^\[|\]$/g, ''), port: Number(port) }).catch(
    (error: unknown) => {
      throw new ExitError(exitCodes.failure, describeError(error), { cause: error, problem: failureText(error) });
    },
  );
  // A connection that cannot be accepted must not end the process.
  server.on('error', () => {});
  return `http://${address}`;
}
