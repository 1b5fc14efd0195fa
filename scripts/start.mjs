// `npm start` builds the command, and then starts it as the installed package does.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const parent = process.ppid;
// The build has its own process, so that its memory is free while the member runs.
const setup = fileURLToPath(new URL('setup.mjs', import.meta.url));
// A debugger is meant for the member.
const env = { ...process.env, NODE_OPTIONS: process.env.NODE_OPTIONS?.replace(/--inspect\S*/g, '') };
const { status } = spawnSync(process.execPath, [setup], { env, stdio: ['ignore', 2, 2] });
if (status !== 0) process.exit(status ?? 1);
// A signal to npm ends only its shell. Once the member runs, packages/cli/src/npm-shell.ts notices that.
if (process.env.npm_lifecycle_event === 'start' && process.ppid !== parent) process.kill(process.pid, 'SIGTERM');
const { launch } = await import('../packages/cli/bin/launch.cjs');
launch('quorate');
