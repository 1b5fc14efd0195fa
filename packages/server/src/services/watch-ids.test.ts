import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AnyIdWatchRequest, AnyIdWatchResponse, etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { startQuorate } from '../start/start-quorate.ts';
import { startWithClient } from '../testing/member-client.ts';

const largeIds = [2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n), -(2n ** 53n)];

test('gRPC clients may choose any watch id of 64 bits', async (t) => {
  const { client } = await startWithClient(t);
  const stream = client.stream(services.Watch.methods.Watch.path);
  const responses: string[] = [];
  const received = new Promise<void>((resolve, reject) => {
    stream.onEnd(({ message }) => reject(new Error(message)));
    stream.onMessage((bytes) => {
      const { watchId, canceled } = AnyIdWatchResponse.decode(bytes);
      responses.push(`${watchId} ${canceled ? 'canceled' : 'created'}`);
      if (responses.length === 2 * largeIds.length) resolve();
    });
  });
  const send = (request: Partial<AnyIdWatchRequest>) =>
    stream.write(AnyIdWatchRequest.encode(AnyIdWatchRequest.create(request)));
  const created = etcdserverpb.WatchCreateRequest.create({ key: utf8ToBytes('k') });
  for (const watchId of largeIds) send({ createRequest: { ...created, watchId } });
  for (const watchId of largeIds) send({ cancelRequest: { watchId } });
  await received;
  assert.deepEqual(responses, [...largeIds.map((id) => `${id} created`), ...largeIds.map((id) => `${id} canceled`)]);
});

test('clients of the JSON gateway may choose any watch id of 64 bits', async (t) => {
  const member = await startQuorate({ inMemory: true });
  t.after(() => member.stop());
  const put = (value: string) =>
    fetch(`${member.clientUrls[0]}/v3/kv/put`, { method: 'POST', body: JSON.stringify({ key: 'aw==', value }) });
  for (const id of largeIds) {
    const body = `{"create_request":{"key":"aw==","watch_id":"${id}"}}{"cancel_request":{"watch_id":"${id}"}}`;
    const response = await fetch(`${member.clientUrls[0]}/v3/watch`, { method: 'POST', body });
    const lines = linesOf(response);
    assert.deepEqual(await nextResult(lines), { watch_id: `${id}`, created: true });
    assert.deepEqual(await nextResult(lines), { watch_id: `${id}`, canceled: true });
    await lines.return(undefined);
  }
  const body = `{"create_request":{"key":"aw==","watch_id":"${largeIds[1]}"}}`;
  const lines = linesOf(await fetch(`${member.clientUrls[0]}/v3/watch`, { method: 'POST', body }));
  await nextResult(lines);
  await put('dg==');
  const { watch_id, events } = await nextResult(lines);
  assert.deepEqual([watch_id, (events as unknown[]).length], [`${largeIds[1]}`, 1]);
  await lines.return(undefined);
});

async function* linesOf(response: Response): AsyncGenerator<string, void> {
  let text = '';
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString();
    const lines = text.split('\n');
    text = lines.pop() ?? '';
    yield* lines;
  }
}

/** Returns the next result without its header. */
async function nextResult(lines: AsyncGenerator<string, void>): Promise<Record<string, unknown>> {
  const line = await lines.next();
  assert.ok(!line.done, 'the stream has ended');
  const { header, ...result } = (JSON.parse(line.value) as { result: Record<string, unknown> }).result;
  assert.ok(header);
  return result;
}
