import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, silentLogger } from '@quorate/base';
import { parseMemberUrls } from '@quorate/text-formats';
import { findSrvCluster, type SrvRecord } from './srv-cluster.ts';

function find(records: Record<string, SrvRecord[]>, serviceName = ''): Promise<string> {
  const resolver = {
    records: (service: string) =>
      records[service]
        ? Promise.resolve(records[service])
        : Promise.reject(new Error(`lookup ${service}: no such host`)),
    address: (host: string) => {
      const known = /^(?:a|b|c)\.example\.org\.?$/.test(host) ? `10.0.0.${host.charCodeAt(0) - 96}` : host;
      return /^[\d.]+$/.test(known)
        ? Promise.resolve(known)
        : Promise.reject(new Error(`lookup ${host}: no such host`));
    },
  };
  const advertisePeerUrls = parseMemberUrls('http://10.0.0.1:2380');
  return findSrvCluster(
    { logger: silentLogger, resolver },
    { domain: 'example.org', name: 'me', serviceName, advertisePeerUrls },
  );
}

const plain = '_etcd-server._tcp.example.org';
const secure = '_etcd-server-ssl._tcp.example.org';
const at = (target: string): SrvRecord => ({ target, port: 2380 });

test('the record of this member gets its name, and the others are numbered', async () => {
  const records = { [plain]: [at('b.example.org.'), at('a.example.org.'), at('c.example.org.')] };
  assert.equal(
    await find(records),
    '0=http://b.example.org:2380,me=http://a.example.org:2380,1=http://c.example.org:2380',
  );
});

test('records of both services are used, with a configured suffix if there is one', async () => {
  const records = { [secure]: [at('b.example.org.')], [plain]: [at('a.example.org.')] };
  assert.equal(await find(records), '0=https://b.example.org:2380,me=http://a.example.org:2380');
  const named = { '_etcd-server-x._tcp.example.org': [at('a.example.org.')] };
  assert.equal(await find(named, 'x'), 'me=http://a.example.org:2380');
});

test('a record whose host is unknown is skipped, and without any valid record the reasons are reported', async () => {
  assert.equal(await find({ [plain]: [at('nowhere.'), at('a.example.org.')] }), 'me=http://a.example.org:2380');
  await assert.rejects(find({}), (error: unknown) => {
    assert.ok(error instanceof CodedError);
    assert.equal(error.code, 'config/start');
    assert.equal(
      error.message,
      `error setting up initial cluster: error querying DNS SRV records for _etcd-server-ssl lookup ${secure}: no such host\n` +
        `error querying DNS SRV records for _etcd-server lookup ${plain}: no such host`,
    );
    return true;
  });
});

test('a record whose scheme differs from the advertised URL is not this member', async () => {
  await assert.rejects(
    find({ [secure]: [at('a.example.org.')] }),
    /has scheme mismatch with expected peer http:\/\/10/,
  );
});
