import { crc32c, utf8ToBytes } from '@quorate/base';
import { limits, type Position, type Run, type TimedAction } from './cluster/run.ts';
import { type Action, nodeActionKinds, nodesMax, type Settings } from './model/actions.ts';
import type { Frame } from './model/views.ts';

// A link ends with `#run=CONTENT.CHECKSUM`. The content is this JSON in base64url, and the checksum is its CRC-32C:
//
//     [format, [settings], [events, ms, frame, fingerprint], [events, ms, kind, fields…], …]

const format = 1;
/** The longest run needs less. */
export const linkCharactersMax = 64_000;

/** A run up to one of its frames. */
export interface Replay {
  readonly settings: Settings;
  readonly actions: readonly TimedAction[];
  readonly end: Position;
  readonly frame: number;
  /** It shows whether another release takes the same steps. */
  readonly fingerprint: number;
}

export class LinkError extends Error {}

type Check = (value: unknown) => boolean;
/** The names of the fields in the order of the link, and their checks. */
type Fields = Readonly<Record<string, Check>>;

const isUpTo = (max: number) => (value: unknown) => typeof value === 'number' && value >= 0 && value <= max;
const isCount: Check = (value) => Number.isInteger(value) && isUpTo(0xffff_ffff)(value);
const isFlag: Check = (value) => typeof value === 'boolean';
const isNodeList: Check = (value) => Array.isArray(value) && value.length <= nodesMax && value.every(isCount);

const positionFields: Fields = { events: isCount, atMs: isUpTo(limits.timeMs) };
const endFields: Fields = { ...positionFields, frame: isCount, fingerprint: isCount };
const optionFields: Fields = { preVote: isFlag, checkQuorum: isFlag };
const settingsFields: Fields = {
  seed: isCount,
  nodes: (value) => isCount(value) && value !== 0 && isUpTo(nodesMax)(value),
  sendsSingly: isFlag,
  ...optionFields,
};

const actionFields = new Map<unknown, Fields>([
  ...nodeActionKinds.map((kind): [string, Fields] => [kind, { node: isCount }]),
  ['crash-after', { node: isCount, steps: isCount }],
  ['drop', { message: isCount }],
  ['delay', { message: isCount }],
  ['partition', { cutOff: isNodeList }],
  ['add-node', {}],
  ['leave-joint', {}],
  ['change', { voters: isNodeList, learners: isNodeList, removed: isNodeList, staysJoint: isFlag }],
  ['options', optionFields],
]);

const pack = (fields: Fields, value: object): unknown[] => Object.keys(fields).map((name) => Reflect.get(value, name));

const damaged = () => new LinkError('This link is damaged. A part of it may have been lost when it was copied.');

function unpack<Value>(fields: Fields | undefined, values: unknown): Value {
  if (fields === undefined || !Array.isArray(values)) throw damaged();
  const checks = Object.entries(fields);
  if (values.length !== checks.length || !checks.every(([, check], i) => check(values[i]))) throw damaged();
  return Object.fromEntries(checks.map(([name], i) => [name, values[i]])) as Value;
}

const checksumOf = (text: string): number => crc32c(0, utf8ToBytes(text));

/** Covers the time, the node and the function of each step, but not its wording. */
export const fingerprintOf = (frames: readonly Frame[]): number =>
  checksumOf(frames.map(({ atMs, node, step }) => `${atMs} ${node} ${step.by}`).join());

export function replayOf(run: Run, frame: number): Replay {
  const { settings, actions, position: end, frames } = run;
  return { settings, actions, end, frame, fingerprint: fingerprintOf(frames) };
}

/** Returns the part of a link after `#run=`. */
export function encodeReplay({ settings, actions, end, frame, fingerprint }: Replay): string {
  const json = JSON.stringify([
    format,
    pack(settingsFields, settings),
    pack(endFields, { ...end, frame, fingerprint }),
    ...actions.map(({ events, atMs, action }) => [
      events,
      atMs,
      action.kind,
      ...pack(actionFields.get(action.kind) ?? {}, action),
    ]),
  ]);
  const content = btoa(json).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  return `${content}.${checksumOf(content).toString(16)}`;
}

/** Undoes what programs for messages do to a link: they escape characters, and include the end of the sentence. */
export function cleanLink(hash: string): string {
  let end = hash.length;
  while (end > 0 && '.,;:!?)>]'.includes(hash.charAt(end - 1))) end--;
  return hash
    .slice(0, end)
    .replace(/%([2-7][\da-f])/gi, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 16)));
}

/** @throws LinkError with a message for the user */
export function decodeReplay(text: string): Replay {
  if (text.length > linkCharactersMax)
    throw new LinkError(
      `This link is too long: it has ${text.length} characters, and the limit is ${linkCharactersMax}.`,
    );
  const [, content = '', checksum] = /^([\w-]+)\.([0-9a-f]+)$/.exec(text) ?? [];
  if (checksum !== checksumOf(content).toString(16)) throw damaged();
  const [version, settings, last, ...actions] = parse(content);
  if (version !== format) throw new LinkError('This link was made by another release of the playground.');
  if (actions.length > limits.actions)
    throw new LinkError(`This link is too long: it has ${actions.length} actions, and the limit is ${limits.actions}.`);
  const { frame, fingerprint, ...end } = unpack<Position & Pick<Replay, 'frame' | 'fingerprint'>>(endFields, last);
  return { settings: unpack(settingsFields, settings), actions: actions.map(unpackAction), end, frame, fingerprint };
}

function parse(content: string): unknown[] {
  try {
    const parts: unknown = JSON.parse(atob(content.replaceAll('-', '+').replaceAll('_', '/')));
    if (Array.isArray(parts)) return parts;
  } catch {
    // The message below covers this cause too.
  }
  throw damaged();
}

function unpackAction(values: unknown): TimedAction {
  if (!Array.isArray(values)) throw damaged();
  const [events, atMs, kind, ...fields] = values as unknown[];
  const action = { kind, ...unpack<object>(actionFields.get(kind), fields) } as Action;
  return { ...unpack<Position>(positionFields, [events, atMs]), action };
}
