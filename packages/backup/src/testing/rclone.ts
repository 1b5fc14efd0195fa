import { randomBytes } from 'node:crypto';
import fs from 'node:fs/promises';
import path from 'node:path';
import { Child, freePort, removeScratchDir, scratchDir } from '@quorate/harness';

export interface Rclone {
  /** Names an empty prefix in a bucket that exists. */
  readonly target: string;
  /** Holds the endpoint and the credentials. */
  readonly env: Record<string, string>;
  /** Kills the server and removes its data. */
  stop(): Promise<void>;
}

const bucket = 'backups';

/** Starts `rclone serve s3` on loopback. It serves a temporary directory, and checks signatures. */
export async function startRclone(program: string): Promise<Rclone> {
  const directory = scratchDir('rclone');
  const data = path.join(directory, 'data');
  await fs.mkdir(path.join(data, bucket), { recursive: true });
  const [id, secret] = [randomBytes(10).toString('hex'), randomBytes(20).toString('hex')];
  const host = `127.0.0.1:${await freePort()}`;
  const args = ['serve', 's3', `--addr=${host}`, `--auth-key=${id},${secret}`, data];
  const child = new Child(program, args, { cwd: directory, env: { HOME: directory }, isEnvComplete: true });
  const stop = async (): Promise<void> => {
    await child.stop('SIGKILL');
    removeScratchDir(directory);
  };
  await child.waitForLog(/Starting s3 server/).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const env = {
    AWS_ENDPOINT_URL: `http://${host}`,
    AWS_ACCESS_KEY_ID: id,
    AWS_SECRET_ACCESS_KEY: secret,
    AWS_REGION: 'us-east-1',
    AWS_CONFIG_FILE: path.join(directory, 'no-config'),
    AWS_SHARED_CREDENTIALS_FILE: path.join(directory, 'no-credentials'),
  };
  return { target: `s3://${bucket}/quorate`, env, stop };
}
