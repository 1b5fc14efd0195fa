import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { printable } from '@quorate/text-formats';
import { type PageFiles, readPageFiles, staticFilesOf } from 'quorate/parts';
import {
  type CommandTree,
  ExitError,
  exactArguments,
  exitCodes,
  type Invocation,
  type Program,
} from '../command-line/command.ts';
import { flag } from '../command-line/flag.ts';
import { listen } from '../command-line/listen.ts';
import { runCommand } from '../command-line/run-command.ts';
import { pageRequestOf } from '../dashboard/page-request.ts';
import { describeError } from '../describe-error.ts';

export const tree: CommandTree = {
  program: 'quorate playground',
  help: { hidesRootFlags: false },
  root: {
    name: 'playground',
    summary: 'Serves a web page that shows how Raft works, until you stop the command',
    flags: [
      flag('listen-addr', 'string', 'the address at which the page is served', {
        default: '127.0.0.1:2391',
        suggestFor: ['port', 'p', 'host'],
      }),
      flag(
        'out',
        'string',
        'writes the files of the page into this folder instead of serving them; any web server can serve these files',
      ),
    ],
    argumentProblem: exactArguments(0),
    run,
  },
};

/** Runs `quorate playground` with these arguments. @returns the exit code, while the server keeps the process alive */
export function runPlayground(args: readonly string[], program: Program): Promise<number> {
  return runCommand(tree, args, program);
}

async function run({ program, flags }: Invocation): Promise<void> {
  const files = await readPageFiles('playground');
  if (files === undefined) throw new ExitError(exitCodes.failure, 'this program does not contain the playground');
  if (flags.isSet('out')) {
    const folder = flags.text('out');
    if (folder === '') throw new ExitError(exitCodes.badArguments, '--out needs a folder');
    if (flags.isSet('listen-addr'))
      throw new ExitError(exitCodes.badArguments, '--out serves nothing, so it excludes --listen-addr');
    await writeFiles(folder, files).catch((error: unknown) => {
      if (error instanceof ExitError) throw error;
      throw new ExitError(exitCodes.failure, describeError(error), { cause: error });
    });
    program.stdout.write(`Wrote the playground. Open ${printable(join(folder, 'index.html'))}, or serve its folder.\n`);
    return;
  }
  const page = await staticFilesOf('/', files);
  const server = createServer((incoming, response) => {
    const request = pageRequestOf(incoming);
    if (request.method !== 'GET' && request.method !== 'HEAD') response.writeHead(405, { Allow: 'GET, HEAD' }).end();
    else {
      const { status, headers, body } = page.respond(request.path, request);
      response.writeHead(status, Object.fromEntries(headers)).end(body);
    }
  });
  program.stdout.write(
    `The playground is ready on ${await listen(server, flags.text('listen-addr'))}/. Stop: Ctrl-C.\n`,
  );
}

/** Replaces an earlier playground, but no file of another page. */
async function writeFiles(folder: string, files: PageFiles): Promise<void> {
  const existing = (name: string) => readFile(join(folder, name), 'utf8').catch(() => undefined);
  if (!(await existing('index.html'))?.includes('<title>Quorate playground</title>')) {
    for (const name of files.keys()) {
      if ((await existing(name)) !== undefined)
        throw new ExitError(
          exitCodes.failure,
          `${printable(join(folder, name))} belongs to another page; choose another folder`,
        );
    }
  }
  await mkdir(folder, { recursive: true });
  // The page is first, so that the command can be repeated after an interruption.
  for (const name of new Set(['index.html', ...files.keys()]))
    await writeFile(join(folder, name), files.get(name) ?? '');
}
