import { asksForCheck } from './asks-for-check.ts';
import type { CommandAdvisor } from './command-advice.ts';
import type { Program } from './command-line/command.ts';
import { ownProgram } from './command-line/own-program.ts';
import { loadServe } from './load-serve.ts';
import { etcdName, showAsEtcd } from './process-name.ts';

const adviceForCommand: CommandAdvisor = async (...words) =>
  (await import('./command-advice.ts')).adviceForCommand(...words);

/** Runs this process with these arguments. */
export async function run(args: readonly string[]): Promise<void> {
  const isEtcd = args[0] === etcdName;
  const words = isEtcd ? args.slice(1) : args;
  if (isEtcd) showAsEtcd(words);
  process.exitCode = await runQuorate(words, ownProgram());
}

/**
 * Runs a command line. Each part is loaded only when it is needed.
 * @returns the exit code, while a server that has started keeps the process alive
 */
export async function runQuorate(args: readonly string[], program: Program): Promise<number> {
  const [command = '', ...rest] = args;
  switch (command) {
    case 'grpc-proxy':
      return (await import('./grpc-proxy/main.ts')).grpcProxy(rest, program);
    case 'gateway':
      return (await import('./gateway/main.ts')).gateway(rest, program);
    case 'dashboard':
      return (await import('./dashboard/main.ts')).runDashboard(rest, program);
    case 'playground':
      return (await import('./playground/main.ts')).runPlayground(rest, program);
    case 'recover':
      return (await import('./recover/main.ts')).runRecover(rest, program);
    case 'backup':
      return (await import('./backup/main.ts')).runBackup(rest, program);
    case 'cert':
      return (await import('./cert/main.ts')).runCert(rest, program);
    case 'ctl':
    case 'etcdctl':
    case 'utl':
    case 'etcdutl':
      return (await import('./run-tool.ts')).runTool(command, rest, program);
    case 'help':
      return (await import('./help.ts')).runHelp(rest, program, (other) => runQuorate(other, program));
    default: {
      // Loading the code that reads the flags would take as long as the start of Node.js.
      if (command === 'version' || (command === '--version' && rest.length === 0)) {
        program.stdout.write((await import('./version-text.ts')).versionText());
        return 0;
      }
      if (asksForCheck(args)) return (await import('./check-config.ts')).checkConfig(args, program, adviceForCommand);
      const {
        exports: { serve },
        saveCode,
      } = await loadServe();
      return serve(args, program, { saveCode, adviceForCommand });
    }
  }
}
