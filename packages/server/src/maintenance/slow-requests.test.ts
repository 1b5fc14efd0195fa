import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { MetricsRegistry } from '@quorate/telemetry';
import { SlowRequests } from './slow-requests.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

const { InternalRaftRequest, PutRequest, DeleteRangeRequest, TxnRequest, LeaseRevokeRequest, RequestHeader } =
  etcdserverpb;

function start() {
  const setup = new MaintenanceSetup();
  const metrics = new MetricsRegistry();
  const slow = new SlowRequests({ ...setup, metrics }, { warningApplyMs: 100, warningUnaryMs: 300 });
  return { setup, slow, metrics };
}

const key = utf8ToBytes('a"b');
const requests: readonly [Partial<etcdserverpb.InternalRaftRequest>, string][] = [
  [{ put: PutRequest.create({ key, value: utf8ToBytes('secret') }) }, 'put:<key:"a\\"b" value_size:6 >'],
  [{ deleteRange: DeleteRangeRequest.create({ key }) }, 'delete_range:<key:"a\\"b" range_end:"" >'],
  [{ txn: TxnRequest.create() }, 'txn:<compares:0 success:0 failure:0 >'],
  [{ leaseRevoke: LeaseRevokeRequest.create({ id: 7n }) }, 'leaseRevoke of 9 bytes'],
];
for (const [request, shown] of requests) {
  test(`an entry that took too long to apply is logged as ${shown}`, () => {
    const { setup, slow, metrics } = start();
    const header = RequestHeader.create({ id: 1n });
    const data = InternalRaftRequest.encode(InternalRaftRequest.create({ header, ...request }));
    slow.applied(data, 100);
    assert.deepEqual(setup.lines, []);
    slow.applied(data, 1234.5678);
    assert.deepEqual(setup.lines, ['warn: apply request took too long']);
    const fields = { took: '1.234568s', 'expected-duration': '100ms', prefix: '', request: shown };
    assert.deepEqual(setup.fields[0], fields);
    assert.match(metrics.expose(), /^etcd_server_slow_apply_total 1$/m);
  });
}

test('a call that took too long is logged with its sizes, and a slow range also as a slow read', () => {
  const { setup, slow } = start();
  const stats = { address: '10.0.0.1:5', startedWallMs: 0, requestBytes: 10, responseBytes: 20 };
  slow.requestCompleted({ ...stats, path: '/etcdserverpb.KV/Put', tookMs: 300 });
  slow.requestCompleted({ ...stats, path: '/etcdserverpb.KV/Range', tookMs: 200 });
  assert.deepEqual(setup.lines, ['warn: apply request took too long']);
  assert.equal(setup.fields[0]?.prefix, 'read-only range ');
  slow.requestCompleted({ ...stats, path: '/etcdserverpb.KV/Put', tookMs: 301 });
  assert.deepEqual(setup.lines.slice(1), ['warn: request stats']);
  assert.deepEqual(setup.fields[1], {
    'start time': '1970-01-01T00:00:00Z',
    'time spent': '301ms',
    remote: '10.0.0.1:5',
    'response type': '/etcdserverpb.KV/Put',
    'request size': 10,
    'response size': 20,
  });
});

test('a slow entry of etcd 3.5 in the format of the version 2 store is logged too', () => {
  const { setup, slow } = start();
  const data = etcdserverpb.Request.encode(etcdserverpb.Request.create({ id: 1n, method: 'PUT', path: '/0/version' }));
  slow.applied(data, 200);
  assert.equal(setup.fields[0]?.request, `v2 of ${data.length} bytes`);
});
