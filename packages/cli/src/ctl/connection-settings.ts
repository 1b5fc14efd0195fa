import { silentLogger } from '@quorate/base';
import { sharedResolver } from '@quorate/base/node';
import type { ConnectOptions, Credentials, TlsOptions } from '@quorate/client';
import { ExitError, exitCodes, type Invocation, type Program } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { askPassword, passwordFromFile } from './password.ts';

/** Where to connect, and how. */
export interface ConnectionSettings {
  readonly endpoints: readonly string[];
  readonly options: ConnectOptions;
}

/** The longest time of a timer, for what etcdctl lets run as long as it needs. */
export const noTimeoutMs = 2 ** 31 - 1;

/** Reads the settings of the connection from the flags. It may ask for a password. */
export async function connectionSettings(invocation: Invocation): Promise<ConnectionSettings> {
  const { program, flags } = invocation;
  const discovered = await discoveredEndpoints(program, flags);
  const endpoints = discovered.length > 0 ? discovered : flags.list('endpoints').map((endpoint) => endpoint.trim());
  const token = flags.text('auth-jwt-token');
  const credentials = token === '' ? await credentialsOf(invocation, '') : { token };
  const tls = await tlsOptions(flags, endpoints);
  return {
    endpoints: endpoints.filter((endpoint) => endpoint !== ''),
    options: {
      lookup: sharedResolver.lookup,
      keepaliveMs: Math.max(1_000, flags.durationMs('keepalive-time')),
      connectTimeoutMs: flags.durationMs('dial-timeout') || noTimeoutMs,
      responseBytesMax: responseBytesMax(flags),
      // Scripts get the output of etcdctl, which has no such warnings.
      onWarning: (message) => {
        if (program.stderr.isTTY === true) program.stderr.write(`Warning: ${message}\n`);
      },
      ...(tls === undefined ? {} : { tls }),
      ...(credentials === undefined ? {} : { credentials }),
    },
  };
}

function responseBytesMax(flags: FlagValues): number | undefined {
  const [sent, received] = [flags.integer('max-request-bytes'), flags.integer('max-recv-bytes')];
  if (received <= 0) return undefined;
  if (sent <= received) return received;
  const problem = `gRPC message recv limit (${received} bytes) must be greater than send limit (${sent} bytes)`;
  throw new ExitError(exitCodes.badConnection, problem);
}

async function tlsOptions(flags: FlagValues, endpoints: readonly string[]): Promise<TlsOptions | undefined> {
  const [cert, key, cacert] = ['cert', 'key', 'cacert'].map((name) => flags.text(name) || undefined);
  const hasFiles = [cert, key, cacert].some((path) => path !== undefined);
  if (hasFiles) (await import('./tls-files.ts')).checkTlsFiles({ cert, key, cacert });
  const isWanted = hasFiles || !flags.isOn('insecure-transport');
  if (!isWanted && !endpoints.some((endpoint) => /^(?:https|unixs):/i.test(endpoint))) return undefined;
  const serverName = flags.isOn('insecure-discovery') ? '' : flags.text('discovery-srv');
  return {
    ca: cacert ?? (await systemAuthorities()),
    cert,
    key,
    serverName: serverName || undefined,
    skipVerification: flags.isOn('insecure-skip-tls-verify'),
  };
}

async function systemAuthorities(): Promise<Uint8Array | undefined> {
  const { readSystemAuthorities } = await import('@quorate/tls/node');
  return readSystemAuthorities();
}

/** Reads the user of the cluster, or that of the destination. It asks for a password that no flag has. */
export async function credentialsOf(
  { program, flags }: Invocation,
  prefix: '' | 'dest-',
): Promise<Credentials | undefined> {
  const user = flags.text(`${prefix}user`);
  if (user === '') return undefined;
  const password = flags.text(`${prefix}password`) || passwordFromFile(flags.text(`${prefix}password-file`));
  if (password !== '') return { user, password };
  const [, name, written] = /^([^:]*):(.*)$/s.exec(user) ?? [];
  if (name !== undefined && written !== undefined) return { user: name, password: written };
  return { user, password: await askPassword(program, prefix === '' ? 'Password: ' : 'Destination Password: ') };
}

async function discoveredEndpoints({ stderr }: Program, flags: FlagValues): Promise<string[]> {
  const discoveryDomain = flags.text('discovery-srv');
  if (discoveryDomain === '') return [];
  const { discoverServers } = await import('../discover-servers.ts');
  const discoverySuffix = flags.text('discovery-srv-name');
  const options = { discoveryDomain, discoverySuffix, acceptsInsecure: true, trustedCaFile: '' };
  const servers = await discoverServers(silentLogger, options).catch((error: Error) => {
    throw new ExitError(exitCodes.failure, error.message);
  });
  const urls = servers.map(({ host, port, isSecure }) => `${isSecure === true ? 'https' : 'http'}://${host}:${port}`);
  if (flags.isOn('insecure-discovery')) return urls;
  for (const url of urls) {
    if (url.startsWith('http:')) stderr.write(`ignoring discovered insecure endpoint ${JSON.stringify(url)}\n`);
  }
  return urls.filter((url) => url.startsWith('https:'));
}
