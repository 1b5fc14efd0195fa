import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberInfo } from '@quorate/api';
import { type LogFields, silentLogger } from '@quorate/base';
import type { CertificateOwner } from '@quorate/tls';
import { MemberGate, type MemberGateDeps } from './member-gate.ts';
import type { PeerHandler } from './peer-http.ts';

const owner = (commonName: string, hosts: string[] = [], mayServe = true): CertificateOwner => ({
  commonName,
  hosts,
  mayServe,
  isValidFor: (host) => hosts.includes(host),
});
const member = (id: number, url = `https://h${id}:2380`): MemberInfo => ({
  id: BigInt(id),
  name: id === 3 ? '' : `m${id}`,
  peerUrls: [url],
  clientUrls: [],
  isLearner: false,
});

function setUp(deps: Partial<MemberGateDeps> = {}, isMember = true) {
  const state = { nowMs: 0, asked: [] as string[], ofOthers: [] as MemberInfo[], lines: [] as LogFields[] };
  const gate = new MemberGate(
    {
      clock: { nowMs: () => state.nowMs },
      logger: { ...silentLogger, warn: (_, fields = {}) => void state.lines.push(fields) },
      client: {
        members: async (url) => {
          state.asked.push(url);
          if (url !== 'https://h2:2380') throw new Error('unreachable');
          return { clusterId: 1n, members: state.ofOthers };
        },
      },
      admitsClients: () => true,
      ownCertificate: () => owner('members', ['h1']),
      ...deps,
    },
    { configured: [{ name: '', peerUrls: ['https://founder:2380', 'http://plain:2380'] }], lookupMs: 1_000 },
  );
  const members = [member(1), member(2), member(3, 'unixs://socket:1')];
  const membership = { memberId: 1n, members: () => members, isRemoved: (id: bigint) => id === 9n };
  const inner: PeerHandler = { handle: async () => ({ kind: 'whole', status: 200, headers: {}, body: '' }) };
  const handler = gate.guard(inner, isMember ? membership : undefined);
  const statusOf = async (certificate: CertificateOwner, path = '/raft') => {
    const request = { method: 'POST', path, remote: '10.0.0.9:1', header: () => undefined };
    const response = await handler.handle({ ...request, certificate, body: ReadableStream.from([]) });
    return response.kind === 'whole' ? response.status : response.kind;
  };
  return { state, statusOf };
}

for (const [name, certificate, ofRaft, ofMembers] of [
  ["the host of a member's peer URL", owner('', ['h2']), 200, 200],
  ['a host of the flags', owner('', ['founder']), 200, 200],
  ['localhost for a socket file', owner('', ['localhost']), 200, 200],
  ['the name of a member that has moved', owner('m2', ['new']), 200, 200],
  ['the common name that all members share', owner('members', ['new']), 200, 200],
  ['only its own host', owner('app', ['app']), 401, 200],
  ['the host of an http URL', owner('app', ['plain']), 401, 200],
  ['no names', owner(''), 401, 401],
  ["a member's names, but only the usage of a client", owner('m2', ['h2'], false), 401, 401],
] as const) {
  test(`a certificate with ${name} gets ${ofRaft} for Raft and ${ofMembers} for the member list`, async () => {
    const { statusOf } = setUp();
    assert.deepEqual([await statusOf(certificate, '/members'), await statusOf(certificate)], [ofMembers, ofRaft]);
  });
}

test('a refusal is logged with the certificate and the remedy', async () => {
  const { state, statusOf } = setUp();
  await statusOf(owner('app', [], false));
  assert.equal(state.lines[0]?.['common-name'], 'app');
  assert.match(String(state.lines[0]?.advice), /--peer-cert-allowed-cn/);
});

test('every certificate passes if the handshake admits no clients', async () => {
  assert.equal(await setUp({ admitsClients: () => false }).statusOf(owner('app', [], false)), 200);
});

test("a member that connects with a client's usage accepts that usage, but only with a member's names", async () => {
  const { statusOf } = setUp({ ownCertificate: () => owner('', ['h1'], false) });
  assert.equal(await statusOf(owner('', ['h2'], false)), 200);
  assert.equal(await statusOf(owner('', ['app'], false)), 401);
});

test('a member asks the others about an unknown sender, at most once in a time limit', async () => {
  const { state, statusOf } = setUp();
  assert.equal(await statusOf(owner('m4', ['h4'])), 401);
  state.ofOthers = [member(4)];
  state.nowMs = 999;
  assert.equal(await statusOf(owner('m4', ['h4'])), 401);
  assert.deepEqual(state.asked, ['https://h2:2380', 'unixs://socket:1']);
  state.nowMs = 1_000;
  assert.equal(await statusOf(owner('m4', ['h4'])), 200);
});

test('a removed member learns of its removal', async () => {
  const { statusOf } = setUp();
  assert.equal(await statusOf(owner('m9', ['h9']), '/raft/stream/message/9'), 410);
  assert.equal(await statusOf(owner('m9', ['h9']), '/raft/stream/message/2'), 401);
});

test('a process that is no member yet hears from each server, but from no client', async () => {
  const { statusOf } = setUp({}, false);
  assert.deepEqual([await statusOf(owner('m4', ['h4'])), await statusOf(owner('app', ['app'], false))], [200, 401]);
});
