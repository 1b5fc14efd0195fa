import { randomBytes } from 'node:crypto';
import fs from 'node:fs/promises';
import path from 'node:path';
import { messageOf, silentLogger } from '@quorate/base';
import { Child, freePorts, removeScratchDir, scratchDir, waitUntil } from '@quorate/harness';
import aws4 from 'aws4';
import { openStore } from '../node/stores/open-store.ts';

export interface Seaweed {
  /** Names an empty prefix in a bucket that exists. */
  readonly target: string;
  /** Holds the endpoint and the credentials. */
  readonly env: Record<string, string>;
  readonly pid: number;
  /** Kills the server and removes its data. */
  stop(): Promise<void>;
}

const startTimeoutMs = 90_000;
const pollMs = 200;
const bucket = 'backups';
/** Each part of the server has a port for HTTP and one for gRPC. */
const parts = ['s3', 'master', 'volume', 'filer'];

/** Starts the `weed` program of SeaweedFS as an S3 server on loopback, which checks signatures. */
export async function startSeaweed(program: string): Promise<Seaweed> {
  const directory = scratchDir('seaweed');
  const keys = { accessKeyId: randomBytes(10).toString('hex'), secretAccessKey: randomBytes(30).toString('base64') };
  const credentials = [{ accessKey: keys.accessKeyId, secretKey: keys.secretAccessKey }];
  const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
  await fs.writeFile(path.join(directory, 's3.json'), JSON.stringify({ identities }));
  const ports = await freePorts(parts.length * 2);
  const options = {
    cwd: directory,
    env: { HOME: directory },
    isEnvComplete: true,
    logFile: path.join(directory, 'log'),
  };
  const child = new Child(program, argumentsOf(directory, ports), options);
  const stop = async (): Promise<void> => {
    await child.stop('SIGKILL');
    removeScratchDir(directory);
    // No flag moves these sockets into the directory.
    const sockets = parts.map((part, index) => `/tmp/seaweedfs-${part}-grpc-${ports[index * 2 + 1]}.sock`);
    for (const socket of sockets) await fs.rm(socket, { force: true });
  };
  const host = `127.0.0.1:${ports[0]}`;
  const env = {
    AWS_ENDPOINT_URL_S3: `http://${host}`,
    AWS_ENDPOINT_URL: `http://${host}`,
    AWS_ACCESS_KEY_ID: keys.accessKeyId,
    AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
    AWS_REGION: 'us-east-1',
    AWS_CONFIG_FILE: path.join(directory, 'no-config'),
    AWS_SHARED_CREDENTIALS_FILE: path.join(directory, 'no-credentials'),
  };
  // The server has no event that says that all of its parts are ready.
  let problem: unknown;
  const isReady = async (): Promise<boolean> => {
    if (child.exit !== undefined) throw new Error(`exit ${child.exit}`);
    problem = await createBucket(host, keys)
      .then(() => writeProbe(env))
      .catch((error: unknown) => error);
    return problem === undefined;
  };
  await waitUntil('SeaweedFS', startTimeoutMs, isReady, pollMs).catch(async (error: unknown) => {
    const output = child.log.slice(-4000);
    await stop();
    throw new Error(`SeaweedFS did not start: ${messageOf(error)}: ${messageOf(problem)}\n${output}`);
  });
  return { target: `s3://${bucket}/quorate`, env, pid: child.pid, stop };
}

function argumentsOf(directory: string, ports: readonly number[]): string[] {
  const portFlags = parts.flatMap((part) => [`-${part}.port`, `-${part}.port.grpc`]);
  return [
    '-logtostderr',
    'server',
    `-dir=${directory}`,
    '-ip=127.0.0.1',
    '-ip.bind=127.0.0.1',
    '-master.telemetry=false',
    '-master.volumeSizeLimitMB=1024',
    '-volume.max=100',
    '-volume.minFreeSpace=100MiB',
    `-filer.localSocket=${path.join(directory, 'filer.sock')}`,
    '-s3',
    `-s3.config=${path.join(directory, 's3.json')}`,
    `-s3.localSocket=${path.join(directory, 's3.sock')}`,
    '-s3.port.iceberg=0',
    ...portFlags.map((flag, index) => `${flag}=${ports[index]}`),
  ];
}

async function createBucket(host: string, keys: aws4.Credentials): Promise<void> {
  const { headers } = aws4.sign({ service: 's3', region: 'us-east-1', host, method: 'PUT', path: `/${bucket}` }, keys);
  const response = await fetch(`http://${host}/${bucket}`, {
    method: 'PUT',
    headers: headers as Record<string, string>,
    signal: AbortSignal.timeout(10_000),
  });
  const text = await response.text();
  if (!response.ok && response.status !== 409) throw new Error(text);
}

async function writeProbe(env: Record<string, string>): Promise<void> {
  const store = await openStore(`s3://${bucket}`, { env, logger: silentLogger });
  try {
    // After its first write, the master delays all further ones until it has run for 15 s.
    for (let writes = 0; writes < 2; writes++) await store.write('probe', new Uint8Array(100_000));
    await store.remove(['probe']);
  } finally {
    store.close();
  }
}
