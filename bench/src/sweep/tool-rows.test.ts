import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toolRows } from './tool-rows.ts';

/** The parts of the program's table of commands that these tests read. */
interface Command {
  readonly name: string;
  readonly run?: unknown;
  readonly commands?: readonly Command[];
  readonly sharedFlags?: readonly { readonly name: string; readonly choices?: readonly string[] }[];
}

/** These commands have no row, for these reasons. */
const untimed: Readonly<Record<string, string>> = {
  'ctl check perf': 'It always writes at a fixed rate for 60 seconds.',
};

/** The output of these commands grows with the data. Each has a row for each format, except those that it lacks. */
const lackingFormats: Readonly<Record<string, readonly string[]>> = {
  'ctl get': ['table'],
  'ctl put': ['table'],
  'ctl del': ['table'],
  'ctl txn': ['table'],
  'ctl watch': ['table'],
  'ctl lease timetolive': ['table'],
  'ctl lease list': ['table'],
  'ctl role get': ['table'],
  'ctl role list': ['table'],
  'ctl user get': ['fields', 'table'],
  'ctl user list': ['fields', 'table'],
  'ctl du': ['fields', 'protobuf'],
  'ctl ls': ['fields', 'protobuf', 'table'],
  'ctl history': ['fields', 'protobuf', 'table'],
  'utl inspect': ['fields', 'protobuf', 'table'],
};

/** The package of the command exports no modules. */
async function rootOf(tool: string): Promise<Command> {
  const url = new URL(`../../../packages/cli/src/${tool}/main.ts`, import.meta.url);
  const { tree }: { tree: { root: Command } } = await import(url.href);
  return { ...tree.root, name: tool };
}

function pathsOf({ name, run, commands = [] }: Command): string[] {
  return [...(run === undefined ? [] : [name]), ...commands.flatMap(pathsOf).map((path) => `${name} ${path}`)];
}

const roots = await Promise.all(['ctl', 'utl'].map(rootOf));
const commands = roots.flatMap(pathsOf);
const covered = new Set(toolRows.flatMap(({ covers }) => covers));
const withoutFlags = (name: string): string => name.replace(/ -.*/, '');

test('each command of the tools has a row, or a reason why it has none', () => {
  const named = new Set([...[...covered].map(withoutFlags), ...Object.keys(untimed)]);
  assert.deepEqual([...named].sort(), commands.toSorted());
});

test('each format of a command whose output grows has a row', () => {
  const lacking = Object.entries(lackingFormats).flatMap(([command, lacks]) => {
    const root = roots.find(({ name }) => command.startsWith(name));
    const formats = root?.sharedFlags?.find(({ name }) => name === 'write-out')?.choices;
    assert.ok(formats !== undefined);
    return formats.filter((format) => !lacks.includes(format)).map((format) => `${command} -w ${format}`);
  });
  assert.deepEqual(
    lacking.filter((name) => !covered.has(name)),
    [],
  );
});
