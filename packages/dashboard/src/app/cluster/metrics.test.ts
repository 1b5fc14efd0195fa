import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricsHistory } from './metrics-history.ts';

const metrics = (member: string, ok: number, failed: number) => `etcd_server_id{server_id="${member}"} 1
grpc_server_handled_total{grpc_code="OK"} ${ok}
grpc_server_handled_total{grpc_code="Canceled"} 0
grpc_server_handled_total{grpc_code="Unavailable"} ${failed}
`;

test('the history has rates of one member for an hour', () => {
  const history = new MetricsHistory();
  for (let second = 0; second <= 4_000; second += 10)
    history.add(metrics('a', second * 5, second / 10), second * 1_000);
  const { measurements } = history.state.value;
  assert.equal(measurements.length, 360);
  assert.equal(measurements[0]?.requestsPerSecond, 5.1);
  assert.equal(measurements[0]?.errorsPerSecond, 0.1);
  history.add(metrics('b', 0, 0), 4_010_000);
  assert.deepEqual(history.state.value.measurements, []);
  assert.equal(history.state.value.memberId, 'b');
});
