// Bundles the files with which the launchers start quickly.
import { bundleChunks, bundleCommonJs, digestOf, fileUrlBanner, toAscii } from './bundling.ts';
import { joinChunks, lazyBuiltins } from './join-chunks.ts';
import { directImports } from './package/direct-imports.ts';

/**
 * Bundles `quorate ctl` and `quorate utl` into two CommonJS files. Scripts run these tools often, and Node.js loads the
 * files faster than the modules of the whole command: the first one loads the compiled code of the second one. A third
 * file has the plan of the launchers.
 */
export async function bundleQuickFiles(): Promise<Record<string, Buffer>> {
  const chunks = await bundleChunks('packages/cli/src/run-tool.ts', [lazyBuiltins, directImports('cli')]);
  const commands = toAscii(fileUrlBanner + joinChunks(chunks, 'run-tool.js'));
  const loader = `import { loadTool } from './packages/cli/src/load-tool.ts';
loadTool(\`\${__dirname}/ctl-commands.cjs\`, '${digestOf(commands)}');`;
  const planner = ['launch-plan', 'relaunch', 'signal-policy']
    .map((name) => `export * from './packages/cli/src/${name}.ts';`)
    .join('');
  return {
    'ctl.cjs': await bundleCommonJs(loader),
    'ctl-commands.cjs': commands,
    'launch-plan.cjs': await bundleCommonJs(planner),
  };
}
