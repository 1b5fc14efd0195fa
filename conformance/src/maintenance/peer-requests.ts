import { request } from 'node:http';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { call, put, type Scenario } from './scenario.ts';

/** Sends a request to the peer port as members do: a GET request with a body. */
function sendRequest(
  member: ClusterMember,
  path: string,
  body = '',
  headers: Readonly<Record<string, string>> = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const length = { 'Content-Length': String(Buffer.byteLength(body)) };
    const outgoing = request(
      `${member.peerUrl}${path}`,
      { method: 'GET', headers: { ...headers, ...length } },
      (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('end', () => resolve(`${response.statusCode} ${JSON.stringify(Buffer.concat(chunks).toString())}`));
      },
    );
    outgoing.on('error', reject);
    outgoing.end(body);
  });
}

async function readHashes(cluster: Cluster): Promise<string[]> {
  const [member] = cluster.members as [ClusterMember];
  const hash = (body: string, headers = {}): Promise<string> => sendRequest(member, '/members/hashkv', body, headers);
  await put(member, 'foo', 'bar');
  const lines = [`current ${await hash('{}')}`, `at 2 ${await hash('{"revision":2}')}`];
  lines.push(`future ${await hash('{"revision":3}')}`, `invalid ${await hash('nonsense')}`);
  lines.push(`of another cluster ${await hash('{}', { 'X-Etcd-Cluster-ID': 'abc' })}`);
  await put(member, 'foo', 'baz');
  await call(member, 'KV.Compact', { revision: 3, physical: true });
  lines.push(`compacted ${await hash('{"revision":2}')}`, `at the compaction ${await hash('{"revision":3}')}`);
  lines.push(`downgrade ${await sendRequest(member, '/downgrade/enabled')}`);
  return lines;
}

export const peerRequestScenarios: readonly Scenario[] = [
  {
    name: 'the peer port returns hashes',
    expected: [
      String.raw`current 200 "{\"header\":{\"revision\":2},\"hash\":3305255506,\"compact_revision\":-1,\"hash_revision\":2}"`,
      String.raw`at 2 200 "{\"header\":{\"revision\":2},\"hash\":3305255506,\"compact_revision\":-1,\"hash_revision\":2}"`,
      String.raw`future 400 "mvcc: required revision is a future revision\n"`,
      String.raw`invalid 400 "error unmarshalling request\n"`,
      String.raw`of another cluster 412 "cluster ID mismatch\n"`,
      String.raw`compacted 400 "mvcc: required revision has been compacted\n"`,
      String.raw`at the compaction 200 "{\"header\":{\"revision\":3},\"hash\":2020292994,\"compact_revision\":-1,\"hash_revision\":3}"`,
      'downgrade 200 "false"',
    ],
    run: readHashes,
  },
];
