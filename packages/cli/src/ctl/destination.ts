import { sharedResolver } from '@quorate/base/node';
import { type Client, type ConnectOptions, connect } from '@quorate/client';
import { readDefaultAuthorities } from '@quorate/tls/node';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { credentialsOf } from './connection-settings.ts';

/** Connects to a second cluster, with the flags that begin with `dest-`. */
export async function connectDestination(invocation: Invocation, endpoints: string): Promise<Client> {
  try {
    return connect(endpoints, {
      lookup: sharedResolver.lookup,
      credentials: await credentialsOf(invocation, 'dest-'),
      ...(await tlsOf(invocation, endpoints)),
    });
  } catch (error) {
    throw new ExitError(exitCodes.badArguments, (error as Error).message, { cause: error });
  }
}

async function tlsOf({ flags }: Invocation, endpoints: string): Promise<Pick<ConnectOptions, 'tls'>> {
  const [cert, key, ca] = ['dest-cert', 'dest-key', 'dest-cacert'].map((name) => flags.text(name) || undefined);
  const isWanted = [cert, key, ca].some((path) => path !== undefined) || !flags.isOn('dest-insecure-transport');
  if (!isWanted && !endpoints.split(',').every((endpoint) => /^\s*(?:https|unixs):/i.test(endpoint))) return {};
  return { tls: { cert, key, ca: ca ?? (await readDefaultAuthorities()) } };
}
