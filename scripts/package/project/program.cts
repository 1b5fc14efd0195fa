import { type QuorateOptions, startQuorate } from 'quorate';
import { type Client, UnavailableError } from 'quorate/client';
import { MemoryStorage } from 'quorate/raft';
import { startTestCluster } from 'quorate/testing';

const options: QuorateOptions = { inMemory: true };
export const started = startQuorate(options).then((member) => member.clientUrls);
// @ts-expect-error: the types are not `any`.
export const wrong: Promise<number> = started;
export const clients: Promise<Client>[] = [
  startQuorate({ worker: true }).then((member) => member.client()),
  startTestCluster().then((cluster) => cluster.connect()),
];
export const classes = [UnavailableError, MemoryStorage];
