// Builds `.build/quorate`, the command as a single file for machines without Node.js, from the Node.js that
// portable-node.ts chooses. Then it tries it.

import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkProcessName, launch, prepareServer, processTools, scratchDir } from '@quorate/harness';
import { bundleCommonJs, bundleModules } from '../bundling.ts';
import { buildOrExit, root } from '../checkout.ts';
import { embeddedPages } from './embedded-pages.ts';
import { bundledLicenses } from './licenses.ts';
import { portableNode } from './portable-node.ts';
import { tryAwsSdk } from './try-aws-sdk.ts';

const folder = join(root, '.build', 'executable');
const program = join(root, '.build', process.platform === 'win32' ? 'quorate.exe' : 'quorate');
const licensesFile = join(folder, 'third-party-licenses.txt');

const entryPoint = "import { runSingleFile } from './packages/cli/src/single-file.ts'; runSingleFile();";

function run(command: string, ...args: string[]) {
  const { status, stdout, stderr } = spawnSync(command, args, { cwd: folder, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')}: ${stdout}${stderr}`);
}

async function buildExecutable() {
  const node = await portableNode();
  // The guard of the heap calls the collector.
  const options = ['--expose-gc'];
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'quorate.cjs'), await bundleCommonJs(entryPoint, [embeddedPages]));
  const { inputs } = await bundleModules(folder, { main: 'packages/cli/src/main.ts' });
  writeFileSync(licensesFile, bundledLicenses(inputs));
  const settings = {
    main: 'quorate.cjs',
    output: program,
    disableExperimentalSEAWarning: true,
    useCodeCache: true,
    execArgv: options,
  };
  writeFileSync(join(folder, 'settings.json'), JSON.stringify(settings));
  // The compiled code is valid only for the same options.
  rmSync(program, { force: true });
  run(node, ...options, '--build-sea=settings.json');
}

/** Starts a member and adds a user, whose password a worker thread hashes. */
async function tryExecutable() {
  const options = await prepareServer('quorate', {
    command: program,
    cwd: scratchDir('executable'),
    isEnvComplete: true,
  });
  const startMs = performance.now();
  const member = await launch(options);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(2);
  await member.post('auth/user/add', { name: 'root', password: 'secret' });
  console.log(`${program}: ${(statSync(program).size / 1e6).toFixed(0)} MB, a member is ready after ${seconds} s`);
  await member.stop();
}

/** Starts a member by a link `etcd` on the PATH. */
async function tryAsEtcd() {
  if (process.platform !== 'linux' || !processTools().every(({ found }) => found)) return;
  const links = scratchDir('links');
  symlinkSync(program, join(links, 'etcd'));
  await checkProcessName({ command: 'etcd', env: { PATH: `${links}:${process.env.PATH}` } });
}

await buildOrExit(buildExecutable);
await tryExecutable();
await tryAwsSdk(folder, [program]);
await tryAsEtcd();
