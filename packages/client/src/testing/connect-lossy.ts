import { once } from 'node:events';
import { type AddressInfo, connect as connectSocket, createServer } from 'node:net';
import type { TestContext } from 'node:test';
import { Deferred } from '@quorate/base';
import { connect } from '../index.ts';

/** Connects through a proxy that drops all responses from the first request with `text` until `heal` is called. */
export async function connectLossy(t: TestContext, endpoint: string, text: string) {
  let state: 'armed' | 'dropping' | 'healed' = 'armed';
  const dropping = new Deferred();
  const resets: (() => void)[] = [];
  const proxy = createServer((near) => {
    const far = connectSocket(Number(new URL(endpoint).port), '127.0.0.1');
    const reset = () => {
      near.destroy();
      far.destroy();
    };
    resets.push(reset);
    for (const socket of [near, far]) socket.on('error', reset).on('close', reset);
    near.on('data', (data: Buffer) => {
      if (state === 'armed' && data.includes(text)) state = 'dropping';
      if (state === 'dropping') dropping.resolve();
      far.write(data);
    });
    far.on('data', (data) => state === 'dropping' || near.write(data));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const lossy = connect(`127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  t.after(() => lossy.close().then(() => proxy.close()));
  const heal = () => {
    state = 'healed';
    for (const reset of resets) reset();
  };
  return { lossy, heal, dropping: dropping.promise };
}
