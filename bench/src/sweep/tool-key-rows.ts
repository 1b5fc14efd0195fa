import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { prefixRangeEnd, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { repeat, times } from './repeat.ts';
import type { Operation, Row } from './row.ts';
import type { Scene } from './scene.ts';
import { ctl, fixedRow, formatRows, listing, responseFormats, sequenceRow, toolRow } from './tool-row.ts';
import { printed } from './tool-runs.ts';

const { DeleteRange, Put, Range } = services.KV.methods;
const keys = { size: 1000, shape: { versions: 1 } };
const shortValues = { valueCommonBytes: 0, valueOwnBytes: 8, versions: 1 };
/** The length is a multiple of 3, so that its base64 has no padding. */
const lastValue = Buffer.from('the last value.');
const pollMs = 20;

async function get(scene: Scene, ...flags: string[]): Promise<Operation> {
  await scene.fill(scene.size);
  return listing(scene, ['get', '--prefix', scene.prefix, ...flags]);
}

/** The watch reads the history, and is stopped when it has printed the last value. */
async function watch(scene: Scene, flag: string): Promise<Operation> {
  const first = (await scene.revision()) + 1;
  await scene.fill(scene.size);
  await scene.direct.call(Put, { key: scene.key(0), value: lastValue });
  const stopAfter = printed(lastValue.toString(flag === '-w=json' ? 'base64' : 'utf8'));
  return listing(scene, ['watch', '--prefix', scene.prefix, `--rev=${first}`, flag], { stopAfter });
}

async function mirror(scene: Scene): Promise<Operation> {
  await scene.fill(scene.size);
  const key = utf8ToBytes('mirror/');
  const copies = { key, rangeEnd: prefixRangeEnd(key) };
  // The command prints its progress only every 30 seconds.
  const stopAfter = async (_: unknown, signal: AbortSignal): Promise<void> => {
    while ((await scene.direct.call(Range, { ...copies, countOnly: true })).count < scene.size)
      await sleep(pollMs, undefined, { signal });
  };
  const args = ['make-mirror', `--prefix=${scene.prefix}`, '--dest-prefix=mirror/', scene.server.url];
  return {
    prepare: () => scene.direct.call(DeleteRange, copies),
    run: () => scene.runTool('etcdctl', args, { stopAfter }),
  };
}

async function useLease(scene: Scene): Promise<void> {
  const [, id = ''] = (await ctl(scene, 'lease', 'grant', '600')).split(' ');
  await ctl(scene, 'lease', 'keep-alive', '--once', id);
  await ctl(scene, 'lease', 'revoke', id);
}

export const toolKeyRows: readonly Row[] = [
  toolRow('ctl get of one key', { covers: [], size: 1 }, async (scene) => {
    await scene.fill(scene.size);
    return { run: async () => assert.notEqual(await ctl(scene, 'get', scene.keyText(0)), '') };
  }),
  ...formatRows('ctl get', responseFormats, keys, get),
  toolRow('ctl get --hex', keys, (scene) => get(scene, '--hex')),
  toolRow('ctl get --stream', keys, (scene) => get(scene, '--stream')),
  toolRow('ctl get -w fields of binary values', { covers: [], size: 200 }, async (scene) => {
    const value = () => Buffer.from(scene.valueText(), 'base64url');
    await repeat(scene.size, (i) => scene.direct.call(Put, { key: scene.key(i), value: value() }));
    return listing(scene, ['get', '--prefix', scene.prefix, '-w=fields']);
  }),
  ...formatRows('ctl put', responseFormats, { size: 100_000 }, async (scene, flag) => {
    const stdin = ''.padEnd(scene.size, scene.valueText());
    await scene.direct.call(Put, { key: scene.key(0), value: utf8ToBytes(stdin) });
    return listing(scene, ['put', scene.keyText(0), '--prev-kv', flag], { stdin });
  }),
  ...formatRows('ctl del', responseFormats, keys, async (scene, flag) => ({
    prepare: () => scene.fill(scene.size),
    ...listing(scene, ['del', '--prefix', scene.prefix, '--prev-kv', flag]),
  })),
  ...formatRows('ctl txn', responseFormats, keys, async (scene, flag) => {
    await scene.fill(scene.size);
    const puts = times(10, (i) => `put other/${i} value\n`).join('');
    return listing(scene, ['txn', flag], {
      stdin: `version("none") = "0"\n\n${puts}get --prefix ${scene.prefix}\n\n\n`,
    });
  }),
  ...formatRows('ctl watch', responseFormats, keys, watch),
  toolRow('ctl compaction', {}, (scene) => {
    let revision = 0;
    return {
      prepare: async () => (revision = await scene.fill(scene.size)),
      run: () => ctl(scene, 'compaction', String(revision)),
    };
  }),
  toolRow('ctl make-mirror', { size: 30, shape: { versions: 1 } }, mirror),
  sequenceRow('lease grant, keep-alive and revoke', useLease, ['lease grant', 'lease keep-alive', 'lease revoke']),
  ...formatRows('ctl lease timetolive', responseFormats, { size: 2000, shape: shortValues }, async (scene, flag) => {
    const [lease = 0n] = await scene.grantLeases(1);
    await scene.fill(scene.size, { lease });
    // The protobuf of a lease has only the header.
    return { run: () => ctl(scene, 'lease', 'timetolive', lease.toString(16), '--keys', flag) };
  }),
  ...formatRows('ctl lease list', responseFormats, { size: 300 }, async (scene, flag) => {
    await scene.grantLeases(scene.size);
    return { run: () => ctl(scene, 'lease', 'list', flag) };
  }),
  fixedRow('lock', ['lock: name true']),
  toolRow('ctl elect', {}, (scene) => ({
    ...listing(scene, ['elect', 'name', 'proposal'], { stopAfter: printed('proposal') }),
    // The killed leader of the last run would stay in office until its lease expires.
    prepare: () => scene.direct.call(DeleteRange, { key: utf8ToBytes('name/'), rangeEnd: utf8ToBytes('name0') }),
  })),
];
