// A program for the release 928fac0a, which names the type of its values. It must compile and run unchanged.
import assert from 'node:assert/strict';
import { json } from '@quorate/client';
import { startQuorate } from 'quorate';

interface Config {
  readonly port: number;
}

/** The schema declares the type of its input, as a schema of zod or valibot does. */
const schema = {
  '~standard': {
    version: 1 as const,
    vendor: 'test',
    validate: (value: unknown) => ({ value: value as Config }),
    types: undefined as { input: Config; output: Config } | undefined,
  },
};

const member = await startQuorate({ inMemory: true });
const client = member.client();
await client.namespace<Config>('config/', json(schema)).put('web', { port: 80 });
assert.equal((await client.withValues<Config>(json(schema)).get('config/web'))?.value.port, 80);
await member.stop();
