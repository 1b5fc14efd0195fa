import { randomBytes, randomInt } from 'node:crypto';
import { etcdserverpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { connect } from './loads.ts';
import type { Server } from './servers.ts';

const { PutRequest, PutResponse, StatusResponse } = etcdserverpb;
const valueBytes = 256;
const keyCount = 10_000;
/** A server rejects requests when 5,000 wait to be applied. */
const inFlightMax = 2_000;
const options = { timeoutMs: 600_000 };

export interface AcknowledgedPut {
  readonly revision: number;
  /** The time at which the rate asked for the put. */
  readonly dueMs: number;
  readonly acknowledgedMs: number;
}

/** Puts values that do not compress at a fixed rate until `work` is done. */
export async function putAtRate(
  server: Server,
  perSecond: number,
  work: () => Promise<unknown>,
): Promise<AcknowledgedPut[]> {
  const client = connect(server.port);
  const noise = randomBytes(4 * 1024 * 1024);
  const startMs = performance.now();
  let inFlight = 0;
  const put = async (index: number): Promise<AcknowledgedPut> => {
    inFlight++;
    const offset = randomInt(noise.length - valueBytes);
    const [key, value] = [utf8ToBytes(`load/${index % keyCount}`), noise.subarray(offset, offset + valueBytes)];
    const request = PutRequest.encode(PutRequest.create({ key, value }));
    const { header } = PutResponse.decode(await client.unary('/etcdserverpb.KV/Put', request, options));
    inFlight--;
    const dueMs = startMs + (1000 * index) / perSecond;
    return { revision: header?.revision ?? 0, dueMs, acknowledgedMs: performance.now() };
  };
  const puts: Promise<AcknowledgedPut>[] = [];
  const timer = setInterval(() => {
    const dueCount = ((performance.now() - startMs) * perSecond) / 1000;
    while (puts.length < dueCount && inFlight < inFlightMax) {
      const sent = put(puts.length);
      // A failure is thrown after the work.
      sent.catch(() => {});
      puts.push(sent);
    }
  }, 2);
  try {
    await work().finally(() => clearInterval(timer));
    return await Promise.all(puts);
  } finally {
    client.close();
  }
}

export async function readStatus(server: Server): Promise<{ revision: number; databaseBytes: number }> {
  const client = connect(server.port);
  const response = client.unary('/etcdserverpb.Maintenance/Status', new Uint8Array(0), options);
  const { header, dbSize } = StatusResponse.decode(await response.finally(() => client.close()));
  return { revision: header?.revision ?? 0, databaseBytes: Number(dbSize) };
}
