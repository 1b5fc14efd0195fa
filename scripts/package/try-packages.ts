// Installs the tarballs into an empty project outside the checkout, and uses them there as a newcomer would.
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../checkout.ts';
import { brokenLinks } from '../docs/links.ts';
import { npmCommand } from '../portable.ts';
import { addPrograms, createProject, npmInstall, run } from './commands.ts';
import { checkForFrameworks } from './installed-packages.ts';
import { libraries } from './modules.ts';
import { tryReadmes } from './readmes.ts';
import { tryAwsSdk } from './try-aws-sdk.ts';
import { tryTutorial } from './tutorial.ts';

/** The limits for all packages together, and for the client, which also runs in serverless functions. */
const installedBytesMax = 27_000_000;
const clientBytesMax = 2_260_000;
/** The time of an import varies too much for a limit. It depends on the code, and on the modules of Node.js. */
const clientImport = {
  bytesMax: 1_030_000,
  filesMax: 20,
  builtins: ['async_hooks', 'crypto', 'dns', 'fs', 'net', 'perf_hooks', 'timers', 'vm'],
};

function sizeOf(folder: string): { files: number; bytes: number } {
  let [files, bytes] = [0, 0];
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    files += 1;
    bytes += statSync(join(entry.parentPath, entry.name)).size;
  }
  return { files, bytes };
}

/**
 * Each installed package must contain all that its pages link to.
 * @param modules the folder `node_modules`
 */
async function checkLinks(modules: string) {
  const names = ['quorate', ...libraries.map((name) => `@quorate/${name}`)];
  const broken = names.flatMap((name) => brokenLinks(join(modules, name)).map((problem) => `${name}/${problem}`));
  if (broken.length > 0) throw new Error(broken.join('\n'));
}

/** @param report the output of `import-cost.mjs` */
function checkImport(name: string, report: string) {
  const { ms, files, bytes, builtins }: { ms: number; files: number; bytes: number; builtins: string[] } =
    JSON.parse(report);
  const { bytesMax, filesMax } = clientImport;
  console.log(`                ${ms} ms without the start of Node.js, ${files} files, ${bytes} bytes`);
  if (bytes > bytesMax || files > filesMax)
    throw new Error(`${name} loads more than ${bytesMax} bytes or ${filesMax} files`);
  const others = builtins.filter((builtin) => !clientImport.builtins.includes(builtin));
  if (others.length > 0) throw new Error(`${name} loads further modules of Node.js: ${others.join(', ')}`);
}

/** Reports a step that has just begun. */
async function step<T>(what: string, work: Promise<T>) {
  const startMs = performance.now();
  const [{ status }] = await Promise.allSettled([work]);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  console.log(`${status === 'fulfilled' ? 'ok    ' : 'failed'} ${seconds.padStart(5)} s  ${what}`);
  return work;
}

/** Runs the playground's tests in a browser against the command that is installed in this project. */
function tryPlayground(folder: string) {
  const tests = join(root, 'packages', 'playground', 'src', 'testing', 'installed.ts');
  const command = join(folder, 'node_modules', 'quorate', 'dist', 'bin', 'quorate.cjs');
  return run(folder, [process.execPath, '--test-reporter=tap', tests, command]);
}

/** @param hasRunners whether to try the playground in a browser, and vitest and Jest, which npm installs */
export async function tryPackages(tarballs: readonly string[], hasRunners: boolean) {
  const parent = mkdtempSync(join(tmpdir(), 'quorate-package-'));
  const folder = addPrograms(createProject(join(parent, 'all')));
  const node = (...args: string[]) => run(folder, [process.execPath, ...args]);
  const npx = (...args: string[]) => run(folder, npmCommand('exec', '--no', '--', ...args));
  await step('npm install of the tarballs', npmInstall(folder, ...tarballs));
  const { files, bytes } = sizeOf(join(folder, 'node_modules'));
  console.log(`                ${files} files, ${(bytes / 1e6).toFixed(1)} MB`);
  if (bytes > installedBytesMax) throw new Error(`the packages take more than ${installedBytesMax} bytes`);
  const client = sizeOf(join(folder, 'node_modules', '@quorate', 'client'));
  console.log(`                ${(client.bytes / 1e6).toFixed(1)} MB of them for the client`);
  if (client.bytes > clientBytesMax) throw new Error(`the client takes more than ${clientBytesMax} bytes`);
  for (const name of ['@quorate/client', 'quorate/client'])
    checkImport(name, await step(`import of ${name}`, node('import-cost.mjs', name)));
  await step('npx quorate --version', npx('quorate', '--version'));
  const dist = join(folder, 'node_modules', 'quorate', 'dist');
  await step('the AWS SDK', tryAwsSdk(folder, [process.execPath, join(dist, 'bin', 'quorate.cjs')]));
  if (!readFileSync(join(dist, 'third-party-licenses.txt'), 'utf8').includes('@aws-sdk/credential-provider-ini'))
    throw new Error('the list of licences lacks the AWS SDK');
  await step('import', node('member.mjs'));
  await step('require', node('member.cjs'));
  await step('the libraries', node('libraries.mjs'));
  await step('the files for Next.js and TypeScript 5', checkForFrameworks(folder));
  await step('the globals of jsdom', node('--no-experimental-require-module', 'jsdom-globals.cjs'));
  await step('the code of the READMEs', tryReadmes(parent));
  await step('the links in the READMEs', checkLinks(join(folder, 'node_modules')));
  await step('the tutorial', tryTutorial(parent));
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  await step('TypeScript without @types/node', node(tsc, '-p', '.'));
  await step('TypeScript for a bundler', node(tsc, '-p', 'tsconfig.bundler.json'));
  if (hasRunners) {
    const lessons = await step('the lessons of the playground', tryPlayground(folder));
    console.log(
      lessons
        .match(/^# (?:pass|skipped) \d+/gm)
        ?.join(', ')
        .replaceAll('# ', '')
        .replace(/^/, ' '.repeat(16)),
    );
    await step('npm install of the test runners', npmInstall(folder, 'vitest', 'jest'));
    await step('vitest', npx('vitest', 'run', '--pool=threads', 'vitest.spec.mjs'));
    await step('Jest', npx('jest', 'jest.spec.js'));
    await step(
      'fake timers in the setup of vitest',
      npx('vitest', 'run', '--config=fake-timers.config.mjs', 'fake-timers'),
    );
    await step(
      'fake timers in the setup of Jest',
      npx('jest', '--setupFilesAfterEnv=./fake-timers-setup.cjs', '--', 'fake-timers.spec'),
    );
  }
  rmSync(parent, { recursive: true });
}
