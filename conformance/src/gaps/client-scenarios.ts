import assert from 'node:assert/strict';
import { connect } from '@quorate/client';
import { commandOf, toolProgram, waitUntil } from '@quorate/harness';
import { TIMEOUT_MS } from '../autopilot/machine.ts';
import type { Scenario } from '../autopilot/scenario.ts';
import { ctl } from '../autopilot/site.ts';
import { request, revisionOf, write } from '../backup/requests.ts';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { Connection } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import { compacted, key, rangeAt, readAt, valueIn, watchFrom } from './requests.ts';
import { restoreFile, saveSnapshot } from './restore-file.ts';

/** Reads `key` in each way that gRPC has, and returns the distinct results. */
async function readInAllWays(connection: Connection, revision: number): Promise<string[]> {
  const read = { request_range: rangeAt(revision) };
  const put = { request_put: { key: Buffer.from('other') } };
  const firstOf = ({ responses }: Message): unknown => {
    const [{ response_range, response_txn }] = responses as [Message];
    return response_range ?? firstOf(response_txn as Message);
  };
  const results = [await readAt(connection, revision)];
  for (const success of [[read], [read, put], [{ request_txn: { success: [read] } }]]) {
    const result = await connection.unary('KV.Txn', { success });
    results.push(result.ok ? valueIn(firstOf(result.message)) : result.details);
  }
  const { messages, end } = await connection.serverStream('KV.RangeStream', rangeAt(revision));
  return [...new Set([...results, end.details || valueIn(messages[0]?.range_response)])];
}

export const clientScenarios: Scenario<DeploySite>[] = [
  {
    name: 'clients: a watch of etcdctl that has missed nothing goes on, and a deleted key can still be read',
    isQuick: true,
    async run(site) {
      const member = await site.startSingle();
      const revision = await write(member, 'deleted-value');
      await request(member, 'KV.DeleteRange', { key });
      const args = [`--endpoints=${member.endpoint}`, 'watch', 'key', '--rev=1'];
      const watch = site.spawn('etcdctl', commandOf(toolProgram('etcdctl', '3.7')), ...args);
      await waitUntil('the event of the deletion', TIMEOUT_MS, () => watch.stdout.includes('DELETE'));
      const restored = await restoreFile(member, await saveSnapshot(member));
      assert.ok(restored > revision + 2, 'the restore has left no gap');
      assert.equal(await ctl(member, 'get', 'key', `--rev=${revision}`), 'key\ndeleted-value\n');
      const history = 'revision 2: version 1, "deleted-value"\nrevision 3: deleted\n';
      assert.equal(await ctl(member, 'history', 'key'), history);
      await write(member, 'new-value');
      await waitUntil(
        'the next event',
        TIMEOUT_MS,
        () => watch.stdout.includes('new-value') || watch.exit !== undefined,
      );
      assert.equal(watch.stdout, 'PUT\nkey\ndeleted-value\nDELETE\nkey\n\nPUT\nkey\nnew-value\n', watch.stderr);
      assert.equal(await ctl(member, 'history', 'key'), `${history}revision ${restored + 1}: version 1, "new-value"\n`);
    },
  },
  {
    name: "clients: a watch of Quorate's client fails only if it has seen a lost write, and a mirror then reads again",
    async run(site) {
      const member = await site.startSingle();
      await using client = connect(member.endpoint);
      await write(member, 'first');
      const mirror = await client.mirror('key');
      const watch = client.watch('key');
      await watch.created;
      const events = watch[Symbol.asyncIterator]();
      const expectValue = async (value: string) => {
        const revision = await write(member, value);
        assert.equal((await events.next()).value?.current?.value, value);
        await mirror.waitFor(revision);
      };
      await expectValue('saved');
      await restoreFile(member, await saveSnapshot(member));
      await expectValue('kept');
      const snapshot = await saveSnapshot(member);
      await expectValue('lost');
      const restored = await restoreFile(member, snapshot);
      await assert.rejects(events.next(), { name: 'CompactedError', compactRevision: restored });
      await mirror.waitFor(restored);
      assert.equal(mirror.get('key')?.value, 'kept');
    },
  },
  {
    name: 'clients: only the gap counts as compacted, through gRPC, the gRPC proxy and the JSON gateway',
    isQuick: true,
    async run(site) {
      const member = await site.startSingle();
      const [first, last] = [await write(member, 'first'), await write(member, 'last')];
      const restored = await restoreFile(member, await saveSnapshot(member));
      const reads = [
        [first, 'first'],
        [last, 'last'],
        [last + 1, compacted],
        [restored - 1, compacted],
        [restored, 'last'],
      ] as const;
      const proxy = new Connection((await site.startProxy(member)).endpoint);
      try {
        // The proxy has a shared watch from before the gap, which later watchers could join.
        const shared = proxy.duplex('Watch.Watch');
        shared.send({ create_request: { key, start_revision: String(last + 1) } });
        assert.ok(await shared.until(() => shared.received.length > 0, TIMEOUT_MS));
        for (const connection of [member.connection, proxy]) {
          for (const [revision, result] of reads) assert.deepEqual(await readInAllWays(connection, revision), [result]);
          for (const revision of [last + 2, restored - 1])
            assert.deepEqual(await watchFrom(connection, revision, Infinity), [`compacted at ${restored}`]);
        }
        // The transactions at the three readable revisions have written, twice each.
        const next = await write(member, 'next');
        assert.equal(next, restored + 7);
        for (const connection of [member.connection, proxy]) {
          assert.deepEqual(await watchFrom(connection, first, next), [first, last, next].map(String));
          for (const start of [last + 1, restored])
            assert.deepEqual(await watchFrom(connection, start, next), [`${next}`]);
        }
      } finally {
        proxy.close();
      }
      for (const [revision, result] of reads) {
        const body = JSON.stringify({ key: btoa('key'), revision: String(revision) });
        const response = await fetch(`http://${member.endpoint}/v3/kv/range`, { method: 'POST', body });
        const { kvs, message } = (await response.json()) as { kvs?: [{ value: string }]; message?: string };
        assert.equal(message ?? atob(kvs?.[0].value ?? ''), result);
      }
    },
  },
  ...[0, 1, 2].map((lost) => ({
    name: `clients: the backup job begins a new timeline after a restore that has lost ${lost} of its revisions`,
    async run(site: DeploySite) {
      const member = await site.startSingle();
      const job = await site.startJob(member);
      await job.whenSaved(1);
      await write(member, 'kept');
      const snapshot = await saveSnapshot(member);
      for (let i = 0; i < lost; i++) await write(member, 'lost');
      const { timeline } = await job.whenSaved(await revisionOf(member));
      const restored = await job.whenSaved(await restoreFile(member, snapshot));
      assert.notEqual(restored.timeline, timeline);
      assert.equal((await job.whenSaved(await write(member, 'new'))).timeline, restored.timeline);
      await job.stop();
    },
  })),
];
