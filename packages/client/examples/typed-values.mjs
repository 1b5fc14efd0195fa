// Stores objects, and checks them with a schema. Any library with the interface "Standard Schema" works, such as Zod,
// Valibot or ArkType.
import { connect, InvalidValueError, json } from 'quorate/client';

/** @type {import('quorate/client').StandardSchema<{ name: string, admin?: boolean }>} */
const userSchema = {
  '~standard': {
    version: 1,
    vendor: 'example',
    validate: (/** @type {any} */ value) =>
      typeof value?.name === 'string' ? { value } : { issues: [{ message: 'must be text', path: ['name'] }] },
  },
};

const client = connect(process.argv[2] ?? 'http://127.0.0.1:2379');
const users = client.namespace('users/', json(userSchema));

await users.put('ann', { name: 'Ann', admin: true });
await users.put('bob', { name: 'Bob' });
for await (const { key, value } of users.range({ prefix: '' })) console.log(key, value);

try {
  await users.put('eve', JSON.parse('{ "admin": true }'));
} catch (error) {
  if (!(error instanceof InvalidValueError)) throw error;
  console.log(error.message);
}
await client.close();
