import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isFailure, metricsOf } from './observations.ts';
import { readingOf } from './reading.ts';

test('instances count only while their gauge is 1', () => {
  const text = [
    'etcd_server_id{server_id="a"} 1',
    'quorate_cluster_instance{instance="00000000000000aa"} 0',
    'quorate_cluster_instance{instance="00000000000000bb"} 1',
    'quorate_cluster_other_instance{instance="00000000000000cc",peer_url="http://p2:1"} 0',
    'quorate_cluster_other_instance{instance="",peer_url="http://p3:1"} 1',
  ].join('\n');
  const reading = readingOf({ problem: 'rejected' }, { text });
  assert.ok(!isFailure(reading));
  assert.equal(metricsOf(reading)?.instance, '00000000000000bb');
  assert.deepEqual(metricsOf(reading)?.otherInstances, [{ peerUrl: 'http://p3:1', instance: '' }]);
});
