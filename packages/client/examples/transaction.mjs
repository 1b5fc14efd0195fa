// Moves money between accounts. If another client has changed an account meanwhile, the transaction does nothing and is
// tried again.
import { compare, connect, op } from 'quorate/client';

const client = connect(process.argv[2] ?? 'http://127.0.0.1:2379');
const accounts = client.namespace('accounts/');
await accounts.put('ann', '100');
await accounts.put('bob', '0');

/** @type {(from: string, to: string, amount: number) => Promise<void>} */
async function transfer(from, to, amount) {
  for (;;) {
    const [source, target] = await Promise.all([accounts.get(from), accounts.get(to)]);
    if (source === undefined || target === undefined) throw new Error('no such account');
    if (Number(source.value) < amount) throw new Error(`${from} has only ${source.value}`);
    const { succeeded } = await accounts
      .transaction()
      .if(compare.modRevision(from, '=', source.modRevision), compare.modRevision(to, '=', target.modRevision))
      .do(op.put(from, String(Number(source.value) - amount)), op.put(to, String(Number(target.value) + amount)))
      .commit();
    if (succeeded) return;
  }
}

await Promise.all([transfer('ann', 'bob', 10), transfer('ann', 'bob', 20), transfer('ann', 'bob', 30)]);
for await (const { key, value } of accounts.range({ prefix: '' })) console.log(key, value);
await client.close();
