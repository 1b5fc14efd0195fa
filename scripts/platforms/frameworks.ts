// The rows of the frameworks. No project has any configuration for Quorate.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addPrograms, createProject, npmInstall, run, tarballOf } from '../package/commands.ts';
import { installedManifests } from '../package/installed-packages.ts';
import { libraries } from '../package/modules.ts';
import { embeddingRecipes } from './embedding-code.ts';
import { checkBunHot, checkNext } from './hot-reload.ts';
import { checkNodeWatch } from './node-watch.ts';
import { checkPm2 } from './pm2.ts';

const node = process.execPath;

/**
 * @param packages from the registry
 * @param ownLibraries are installed beside `quorate`
 */
const framework = (
  name: string,
  packages: string[],
  check: (project: string) => Promise<unknown>,
  ownLibraries: string[] = [],
) => ({
  kind: 'framework',
  name,
  async check({ own }: { own: string }) {
    const tarballs = ['quorate', ...ownLibraries.map((library) => `quorate-${library}`)].map(tarballOf);
    await npmInstall(createProject(own), '--prefer-offline', ...tarballs, ...packages);
    await check(own);
  },
});

/** Compiles and runs an application, and a file that imports every module of every package. */
async function checkNest(project: string) {
  const specifiers = installedManifests(project).flatMap(({ name, exports }) =>
    Object.keys(exports).flatMap((subpath) => (typeof exports[subpath] === 'string' ? [] : name + subpath.slice(1))),
  );
  const lines = specifiers.map((specifier, i) => `export * as module${i} from '${specifier}';\n`);
  writeFileSync(join(addPrograms(project), 'all-modules.ts'), lines.join(''));
  await run(project, [node, 'node_modules/typescript/bin/tsc', '-p', 'tsconfig.nest.json']);
  for (const program of ['out/all-modules.js', 'out/nest.js']) await run(project, [node, program]);
}

const checkJsdom = (project: string) =>
  run(addPrograms(project), [node, 'node_modules/jest/bin/jest.js', '--env=jsdom', 'jest.spec.js']);

async function checkRecipes(project: string) {
  const files = embeddingRecipes().map((code, i) => {
    writeFileSync(join(project, `recipe-${i}.mts`), code);
    return `recipe-${i}.mts`;
  });
  const options = ['--strict', '--noUncheckedIndexedAccess', '--noEmit', '--module', 'nodenext'];
  await run(project, [node, 'node_modules/typescript/bin/tsc', ...options, ...files]);
}

const nest = ['@nestjs/core@11', '@nestjs/common@11', 'typescript@5', '@types/node@26'];

export const frameworks = [
  framework('Next.js 16', ['next@16', 'react@19', 'react-dom@19'], checkNext),
  framework('bun --hot', [], checkBunHot),
  framework('node --watch', [], checkNodeWatch),
  framework('pm2 7', [], checkPm2),
  framework('the recipes under strict', ['node-cron@4', 'typescript@5', '@types/node@26'], checkRecipes),
  framework('NestJS 11', nest, checkNest, libraries),
  framework('Jest 30 with jsdom', ['jest@30', 'jest-environment-jsdom@30'], checkJsdom, libraries),
];
