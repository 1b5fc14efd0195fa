import assert from 'node:assert/strict';
import type { Operation, Row } from './row.ts';
import type { Scene } from './scene.ts';
import type { ToolOptions } from './tool-runs.ts';

/** The formats of most responses of the API. */
export const responseFormats = ['simple', 'fields', 'json', 'protobuf'] as const;

type RowOptions = Partial<Pick<Row, 'covers' | 'size' | 'shape' | 'isQuorateOnly'>>;

/** The name is the command, as in `ctl lease list -w json`. The row covers that name unless the options list others. */
export function toolRow(command: string, options: RowOptions, setUp: Row['setUp']): Row {
  return { name: command.replace(' ', ': '), covers: [command], subject: 'tool', size: 1, ...options, setUp };
}

/** Returns a row for each format. `setUp` gets the flag that chooses the format. */
export function formatRows(
  command: string,
  formats: readonly string[],
  options: RowOptions,
  setUp: (scene: Scene, flag: string) => Promise<Operation>,
): Row[] {
  return formats.map((format) => toolRow(`${command} -w ${format}`, options, (scene) => setUp(scene, `-w=${format}`)));
}

export const ctl = (scene: Scene, ...args: string[]): Promise<string> => scene.runTool('etcdctl', args);

/** Returns an operation that runs `ctl`, and checks that the output has at least one character for each item. */
export function listing(scene: Scene, args: readonly string[], options?: ToolOptions): Operation {
  return { run: async () => assert.ok((await scene.runTool('etcdctl', args, options)).length >= scene.size) };
}

/** Returns a row that runs each command of `ctl` once. Their work is constant, so that they mostly time the start. */
export function sequenceRow(
  name: string,
  commands: (scene: Scene) => Promise<void>,
  covers: readonly string[],
  options: RowOptions = {},
): Row {
  return toolRow(`ctl ${name}`, { ...options, covers: covers.map((command) => `ctl ${command}`) }, (scene) => ({
    run: () => commands(scene),
  }));
}

/** Returns a row for commands whose arguments are fixed. Each line is a command, and after a colon its arguments. */
export function fixedRow(name: string, lines: readonly string[], options?: RowOptions): Row {
  const run = async (scene: Scene): Promise<void> => {
    for (const line of lines) await ctl(scene, ...line.replace(':', '').split(' '));
  };
  return sequenceRow(
    name,
    run,
    lines.map((line) => line.replace(/:.*/, '')),
    options,
  );
}
