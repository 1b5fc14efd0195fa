import { ownProgram } from './command-line/own-program.ts';

/** Runs the command with these arguments. Each part is loaded only when it is needed. */
export async function run(args: readonly string[]): Promise<void> {
  const [command = '', ...rest] = args;
  switch (command) {
    case 'grpc-proxy': {
      const { grpcProxy } = await import('./grpc-proxy/main.ts');
      await grpcProxy(rest);
      break;
    }
    case 'gateway': {
      const { gateway } = await import('./gateway/main.ts');
      await gateway(rest, process.env);
      break;
    }
    case 'dashboard': {
      const { runDashboard } = await import('./dashboard/main.ts');
      process.exitCode = await runDashboard(rest, ownProgram());
      break;
    }
    case 'playground': {
      const { runPlayground } = await import('./playground/main.ts');
      process.exitCode = await runPlayground(rest, ownProgram());
      break;
    }
    case 'backup': {
      const { runBackup } = await import('./backup/main.ts');
      process.exitCode = await runBackup(rest, ownProgram());
      break;
    }
    // The launcher adds the names of etcd's tools when it is started under them.
    case 'ctl':
    case 'etcdctl': {
      const { runCtl } = await import('./ctl/main.ts');
      process.exitCode = await runCtl(command === 'ctl' ? 'quorate ctl' : command, rest, ownProgram());
      break;
    }
    case 'utl':
    case 'etcdutl': {
      const { runUtl } = await import('./utl/main.ts');
      process.exitCode = await runUtl(command === 'utl' ? 'quorate utl' : command, rest, ownProgram());
      break;
    }
    default:
      // Loading the code that reads the flags would take as long as the start of Node.js.
      if (command === '--version' && rest.length === 0) {
        const { versionText } = await import('./version-text.ts');
        process.stdout.write(versionText());
      } else {
        const { serve } = await import('./serve.ts');
        await serve(args, process.env);
      }
  }
}
