import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePorts, scratchDir } from '@quorate/harness';
import { ownProgram } from '../../command-line/own-program.ts';
import { readQuietly } from '../../configuration.ts';
import { startInMemory } from '../../testing/servers.ts';
import { TestFolder } from './test-folder.ts';

export const filesOf = (folder: string) => ({
  ca: join(folder, 'ca.crt'),
  cert: join(folder, 'client.crt'),
  key: join(folder, 'client.key'),
});

/** Creates the folder of one member, and returns functions that copy the folder and start the member with the copy. */
export async function prepareMember(t: TestContext, ...createFlags: string[]) {
  const [folder, installed] = [new TestFolder(), scratchDir('installed')];
  folder.hasMembers = true;
  const address = `m1=127.0.0.1:${(await freePorts(2)).join(':')}`;
  await folder.run('create', address, `--config-dir=${installed}`, ...createFlags);
  const copy = () => cpSync(folder.path('members/m1'), installed, { recursive: true });
  copy();
  const config = await readQuietly([`--config-file=${installed}/quorate.yaml`], { ...ownProgram(), env: {} });
  const [url = '', peerUrl = ''] = [...config.listenClientUrls, ...config.listenPeerUrls].map(({ href }) => href);
  const { clientTls, peerTls } = config;
  const flags = { 'initial-auth': config.initialAuth !== undefined, 'bcrypt-cost': 4 };
  const start = () => startInMemory(t, { clientUrls: [url], peerUrls: [peerUrl], clientTls, peerTls, flags });
  return { folder, url, copy, start };
}
