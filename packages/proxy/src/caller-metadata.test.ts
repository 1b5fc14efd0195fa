import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer, type Metadata } from '@quorate/transport';
import { CallerMetadata } from './caller-metadata.ts';

/** Returns the headers that a server receives for calls with this metadata. */
async function headersOf(...metadata: readonly (readonly [string, string])[][]): Promise<Metadata[]> {
  const server = createGrpcServer({ clock: new NodeClock(), logger: silentLogger }, {});
  const { path } = services.KV.methods.Range;
  const found: Metadata[] = [];
  server.registerUnary(path, (call) => {
    found.push(call.metadata);
    call.replyChunks([]);
  });
  const request = etcdserverpb.RangeRequest.encode(etcdserverpb.RangeRequest.create());
  for (const list of metadata) await server.local.unary(path, request, { metadata: list });
  return found;
}

test('the headers of the transport are not forwarded, and equal metadata is the same list', async () => {
  const callers = new CallerMetadata();
  const own: [string, string] = ['user-agent', 'grpc-go'];
  const [one, other, alice] = (await headersOf(
    [own, ['hasleader', 'true']],
    [['hasleader', 'true']],
    [['token', 'alice']],
  )) as [Metadata, Metadata, Metadata];
  assert.deepEqual(callers.forwardedMetadata(one), [['hasleader', 'true']]);
  assert.equal(callers.forwardedMetadata(other), callers.forwardedMetadata(one));
  assert.deepEqual(callers.forwardedMetadata(alice), [['token', 'alice']]);
});

test('long metadata is forwarded, but not cached', async () => {
  const callers = new CallerMetadata();
  const long: [string, string][] = [['token', 'x'.repeat(10_000)]];
  const [first, second] = (await headersOf(long, long)).map((headers) => callers.forwardedMetadata(headers));
  assert.deepEqual(first, long);
  assert.notEqual(first, second);
});
