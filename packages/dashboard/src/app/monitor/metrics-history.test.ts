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

test('the actions of an autopilot are listed with the latest first', () => {
  const history = new MetricsHistory();
  history.add('etcd_server_id{server_id="a"} 1', 0);
  assert.equal(history.state.value.actions, undefined);
  const lines = [
    'quorate_autopilot_enabled 1',
    'quorate_autopilot_actions_total{action="form"} 1',
    'quorate_autopilot_actions_total{action="shrink"} 3',
    'quorate_autopilot_last_action_timestamp_seconds{action="form"} 5',
    'quorate_autopilot_last_action_timestamp_seconds{action="shrink"} 7',
  ];
  history.add(lines.join('\n'), 1);
  assert.deepEqual(history.state.value.actions, [
    { text: 'Shrank the database file', count: 3, lastMs: 7_000 },
    { text: 'Formed the cluster', count: 1, lastMs: 5_000 },
  ]);
});
