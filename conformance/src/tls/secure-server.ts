import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import {
  type ClientVersion,
  prepareServer,
  type RunningServer,
  type RunResult,
  run,
  type ServerKind,
  spawnServer,
  toolProgram,
} from '@quorate/harness';

const COMMAND_TIMEOUT = '2s';
/** etcd logs this line when it serves a client port, also in version 3.4. */
export const READY_LINE = /serving client traffic securely/;

/** Starts a server with a TLS client port and waits until it serves. */
export async function launchSecure(kind: ServerKind, folder: string, args: readonly string[]): Promise<RunningServer> {
  const server = spawnServer(
    await prepareServer(kind, {
      dataDir: mkdtempSync(join(folder, `${kind}-`)),
      clientScheme: 'https',
      extraArgs: [...(kind === 'etcd34' ? ['--logger=zap'] : []), ...args],
    }),
  );
  await server.child.waitForLog(READY_LINE);
  return server;
}

/** Runs etcdctl with one endpoint. */
export function etcdctl(version: ClientVersion, endpoint: string, args: readonly string[]): Promise<RunResult> {
  const program = toolProgram('etcdctl', version);
  if (!program.found) throw new Error(program.reason);
  const limits = ['--dial-timeout=1s', `--command-timeout=${COMMAND_TIMEOUT}`];
  const env: Record<string, string> = version === '3.4' ? { ETCDCTL_API: '3' } : {};
  return run(program.command, [...program.args, `--endpoints=${endpoint}`, ...limits, ...args], { env });
}

/** Returns the part of a result that must be equal on both servers; warnings are not part of it. */
export function outcomeText({ exit, stdout, stderr }: RunResult): string {
  const last = stderr.trimEnd().split('\n').at(-1) ?? '';
  return `exit ${exit}, ${JSON.stringify(stdout)}, ${exit === 0 ? '' : last}`;
}

/** Returns the negotiated version and cipher suite of a handshake, or `rejected`. */
export function handshake(
  port: number,
  options: { readonly maxVersion?: 'TLSv1.2' | 'TLSv1.3'; readonly ciphers?: string },
): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...options });
    socket.once('secureConnect', () => {
      // The preferred cipher suite of TLS 1.3 may differ.
      const protocol = socket.getProtocol() ?? '';
      resolve(protocol === 'TLSv1.2' ? `${protocol} ${socket.getCipher().name}` : protocol);
      socket.destroy();
    });
    socket.once('error', () => resolve('rejected'));
    socket.once('close', () => resolve('rejected'));
  });
}

interface LogLine {
  readonly msg?: string;
  readonly error?: string;
}

/** Returns the JSON log lines of a server. */
export function logLines({ child }: RunningServer): LogLine[] {
  return child.stderr.split('\n').flatMap((line) => {
    try {
      return [JSON.parse(line) as LogLine];
    } catch {
      return [];
    }
  });
}

/** Go appends details to some reasons. */
const goDetails = / \(possibly because of .*|: current time .*|: \[[0-9a-f ]*\]$|; client offered: .*/;

/** Returns the reasons for which a server rejected connections, sorted and without duplicates. */
export function rejections(server: RunningServer, endpoint: 'client' | 'peer'): string[] {
  const lines = logLines(server).filter(({ msg }) => msg === `rejected connection on ${endpoint} endpoint`);
  return [...new Set(lines.map(({ error = '' }) => error.replace(goDetails, '')))].sort();
}
