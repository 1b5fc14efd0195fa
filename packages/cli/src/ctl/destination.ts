import { type Client, type ConnectOptions, connect } from '@quorate/client';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { credentialsOf } from './connection-settings.ts';

/** Connects to a second cluster, with the flags that begin with `dest-`. */
export async function connectDestination(invocation: Invocation, endpoints: string): Promise<Client> {
  try {
    return connect(endpoints, { credentials: await credentialsOf(invocation, 'dest-'), ...tlsOf(invocation) });
  } catch (error) {
    throw new ExitError(exitCodes.badArguments, (error as Error).message);
  }
}

function tlsOf({ flags }: Invocation): Pick<ConnectOptions, 'tls'> {
  const [cert, key, ca] = ['dest-cert', 'dest-key', 'dest-cacert'].map((name) => flags.text(name) || undefined);
  if (cert === undefined && key === undefined && ca === undefined && flags.isOn('dest-insecure-transport')) return {};
  return { tls: { cert, key, ca } };
}
