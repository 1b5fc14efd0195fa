import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8ToBytes } from '@quorate/base';
import { updateValue } from '../testing/update-value.ts';
import { beginUpdate, json, type StandardSchema } from './codecs.ts';

// biome-ignore lint/suspicious/noExplicitAny: the schemas of these tests have many shapes.
type Any = any;
type Convert = (value: Any) => unknown;

function schemaOf(convert: Convert): StandardSchema<Any> {
  const validate = (value: unknown) => {
    try {
      return { value: convert(value) };
    } catch (error) {
      return { issues: [{ message: String(error) }] };
    }
  };
  return { '~standard': { version: 1, vendor: 'test', validate } };
}

const update = (convert: Convert, stored: unknown, change: Convert) => updateValue(schemaOf(convert), stored, change);

const setting = (fields: object) => (value: Any) => ({ ...value, ...fields });
const refused = (part: string) => ({ name: 'InvalidValueError', message: new RegExp(`the change of ${part},`) });
const service = ({ name, timeout, retries = 3 }: Any) => ({ name: name.trim(), timeout: timeout * 1000, retries });
const services = (list: Any[]) => list.map(service);
const [a, b, c] = ['a', 'b', 'c'].map((name, index) => ({ name, timeout: index + 1, note: `of ${name}` }));

test('an update keeps transformed fields and unknown fields, and stores no default', async () => {
  assert.deepEqual(await update(service, a, setting({ name: 'z' })), { ...a, name: 'z' });
  assert.deepEqual(await update(service, a, setting({ retries: 4 })), { ...a, retries: 4 });
  assert.deepEqual(await update(service, { ...a, retries: 4 }, setting({ retries: undefined })), a);
  const nested = ({ inner }: Any) => ({ inner: service(inner) });
  const inPlace = (value: Any) => {
    value.inner.retries++;
    return value;
  };
  assert.deepEqual(await update(nested, { inner: a, more: 1 }, inPlace), { inner: { ...a, retries: 4 }, more: 1 });
});

test('an update keeps fields with the names of inherited properties', async () => {
  const stored = JSON.parse('{"name":"a","timeout":1,"__proto__":{"x":1},"constructor":2}');
  assert.deepEqual(await update(service, stored, setting({ retries: 4 })), { ...stored, retries: 4 });
});

test('the items of an array keep their stored form when they are moved, edited or get other neighbours', async () => {
  const changed = (change: Convert) => update(services, [a, b, c], change);
  const added = { name: 'd', timeout: 0, retries: 3 };
  assert.deepEqual(await changed((list) => list.reverse()), [c, b, a]);
  assert.deepEqual(await changed((list) => [...list, added]), [a, b, c, added]);
  assert.deepEqual(await changed((list) => [{ ...list[2], retries: 9 }, list[0]]), [{ ...c, retries: 9 }, a]);
  const ports = (list: Any[]) => list.map(({ port }) => ({ port }));
  await assert.rejects(
    update(ports, [{ port: 1, note: 'x' }], () => [{ port: 2 }]),
    /takes its place/,
  );
  await assert.rejects(
    changed(([x, y]) => [{ name: y.name, timeout: 0 }, x]),
    /takes its place/,
  );
  await assert.rejects(
    changed((list) => [...list, { ...list[0], name: 'd' }]),
    refused('3.timeout'),
  );
  await assert.rejects(
    changed(([x, y]) => [{ ...x, ...y }]),
    /would reach another object/,
  );
});

test('an update never removes the wrong item of an array that the schema sorts', async () => {
  const rest = (list: Any[]) => list.slice(1);
  assert.deepEqual(await update((list) => list.toSorted(), ['b', 'a'], rest), ['b']);
  const byName = (list: Any[]) => services(list).sort((x, y) => x.name.localeCompare(y.name));
  assert.deepEqual(await update(byName, [a, b], rest), [b]);
  assert.deepEqual(await update(byName, [b, a], rest), [b]);
  const add = (list: Any[]) => [...list, 'a'];
  assert.deepEqual(await update((list) => list.toSorted(), ['b'], add), ['b', 'a']);
  await assert.rejects(
    update((list) => list.toReversed(), ['0'], add),
    refused('the value'),
  );
});

test('an update refuses a change that the schema would convert again or ignore', async () => {
  await assert.rejects(update(service, a, setting({ timeout: 3000 })), refused('timeout'));
  await assert.rejects(
    update(services, [a], (list) => [...list, service(b)]),
    refused('1.timeout'),
  );
  await assert.rejects(
    update(
      (seconds) => seconds * 1000,
      0,
      (ms) => ms + 1,
    ),
    refused('the value'),
  );
  const renamed = ({ seconds }: Any) => ({ ms: seconds * 1000 });
  await assert.rejects(update(renamed, { seconds: 2 }, setting({ ms: 3000 })), refused('ms'));
  const migrated = ({ name, old }: Any) => ({ name: name ?? old });
  await assert.rejects(update(migrated, { old: 'a' }, setting({ name: undefined })), refused('name'));
  assert.deepEqual(await update(renamed, { seconds: 2 }, () => ({ seconds: 3 })), { seconds: 3 });
  const known = (list: Any[]) => list.filter((item) => item !== 'future');
  await assert.rejects(
    update(known, ['a', 'future'], (list) => [...list, 'b']),
    /hides a part/,
  );
});

test('an update accepts a change that the schema only normalizes', async () => {
  assert.deepEqual(await update(service, a, setting({ name: ' z ' })), { ...a, name: ' z ' });
  const tagged = (value: Any) => ({ ...service(value), tags: new Set(value.tags.split(',')) });
  const stored = { ...a, tags: 'x,y' };
  assert.deepEqual(await update(tagged, stored, setting({ name: 'z' })), { ...stored, name: 'z' });
  assert.deepEqual(await update(tagged, stored, setting({ tags: 'z' })), { ...a, tags: 'z' });
  await assert.rejects(update(tagged, stored, setting({ tags: 'z', timeout: 5 })), refused('timeout'));
  await assert.rejects(update(tagged, stored, setting({ tags: new Set('z') })), /has the type Set/);
});

test('an update keeps the text of a date or a bigint, and stores a default that differs each time', async () => {
  let ids = 0;
  const convert = ({ at, size, id = ++ids }: Any) => ({ at: new Date(at), size: BigInt(size), id });
  const stored = { at: '2030-01-01', size: '7' };
  let seen: Any;
  assert.deepEqual(await update(convert, stored, (value) => (seen = value)), { ...stored, id: seen.id });
  const renamed = ({ made_at }: Any) => ({ madeAt: made_at });
  assert.deepEqual(await update(renamed, { made_at: stored.at }, setting({})), { made_at: stored.at });
  const at = new Date(0);
  assert.deepEqual(await update(convert, { ...stored, id: 1 }, setting({ at })), { at: at.toJSON(), size: '7', id: 1 });
});

test('an update rejects a value that contains itself', async () => {
  const circular = (value: Any) => Object.assign(value, { self: value });
  await assert.rejects(update(service, a, circular), { name: 'InvalidValueError' });
});

test('an update uses the method encode of a codec that extends the JSON codec', async () => {
  const codec = { ...json(schemaOf(service)), encode: () => Uint8Array.of(1) };
  assert.deepEqual(beginUpdate(codec, utf8ToBytes(JSON.stringify(a))).encode(a), Uint8Array.of(1));
});

test('a moved object takes its unknown fields along', async () => {
  const all = (value: Any) => Object.fromEntries(Object.entries(value).map(([name, one]) => [name, service(one)]));
  assert.deepEqual(await update(all, { x: a, y: b }, ({ x, y }) => ({ x: y, y: x })), { x: b, y: a });
  assert.deepEqual(await update(all, { x: a }, ({ x }) => ({ y: x })), { y: a });
  const queues = ({ open, done }: Any) => ({ open: services(open), done: services(done) });
  assert.deepEqual(
    await update(queues, { open: [a, b], done: [] }, ({ open: [first, ...open] }) => ({ open, done: [first] })),
    { open: [b], done: [a] },
  );
});

test('items that differ only in unknown fields are never confused', async () => {
  const names = (list: Any[]) => list.map(({ name }) => ({ name }));
  const twins = [a, { ...a, note: 'of the twin' }];
  assert.deepEqual(await update(names, twins, (list) => list.slice(1)), twins.slice(1));
  assert.deepEqual(await update(names, twins, (list) => list.reverse()), twins.toReversed());
  assert.deepEqual(await update(names, twins, (list) => structuredClone(list).slice(1)), twins.slice(1));
  await assert.rejects(
    update(names, twins, (list) => JSON.parse(JSON.stringify(list)).slice(1)),
    /cannot tell/,
  );
});

test('an update removes one of several items that have only an equal boolean', async () => {
  const flags = (list: Any[]) => list.map(({ on }) => ({ on: Boolean(on) === on ? on : assert.fail() }));
  const twins = [1, 2].map((note) => ({ on: true, note }));
  assert.deepEqual(await update(flags, twins, (list) => list.slice(1)), twins.slice(1));
});

test('an update removes none of several equal items if the schema reverses them', async () => {
  const reversed = (list: Any[]) => list.map(({ name }) => ({ name })).reverse();
  await assert.rejects(
    update(reversed, [a, { ...a, note: 'twin' }], (list) => list.slice(1)),
    refused('the value'),
  );
  assert.deepEqual(await update(reversed, [a, { ...a, note: 'twin' }], () => []), []);
});

test('an update extends a list whose texts the schema normalizes', async () => {
  const lower = (list: string[]) => list.map((text) => text.toLowerCase());
  assert.deepEqual(await update(lower, ['Ann'], (list) => [...list, 'bob']), ['Ann', 'bob']);
});

test('an object that moves to another schema never shows its unknown fields there', async () => {
  const convert = ({ x, history }: Any) => ({ x: service(x), history });
  const archive = (value: Any) => ({ ...value, history: [value.x] });
  assert.deepEqual(await update(convert, { x: a }, archive), { x: a, history: [service(a)] });
  const move = ({ x }: Any) => ({ x: { name: 'z', timeout: 0 }, history: [x] });
  await assert.rejects(update(convert, { x: { ...a, timeout: 0 } }, move), refused('history.0.note'));
  assert.deepEqual(await update(convert, { x: { name: 'a', timeout: 0 } }, archive), {
    x: { name: 'a', timeout: 0 },
    history: [{ name: 'a', timeout: 0, retries: 3 }],
  });
});

test('a converted value stays with its object, and reaches no other', async () => {
  const user = ({ name, role }: Any) => ({ name, role: role === 'editor' ? role : 'viewer' });
  const ann = { name: 'ann', role: 'superadmin' };
  const team = ({ owner, count, until }: Any) => ({ owner: user(owner), count, until: new Date(until) });
  const stored = { owner: ann, count: 1, until: 1_900_000_000_000 };
  assert.deepEqual(await update(team, stored, setting({ count: 2 })), { ...stored, count: 2 });
  await assert.rejects(update(team, stored, setting({ owner: { name: 'eve', role: 'viewer' } })), refused('owner'));
  const roles = (list: Any[]) => list.map((role) => user({ role }).role);
  assert.deepEqual(await update(roles, ['superadmin'], (list) => ['editor', ...list]), ['editor', 'superadmin']);
  await assert.rejects(
    update(roles, ['superadmin', 'viewer'], (list) => list.slice(1)),
    refused('the value'),
  );
});

test('a value without hidden data has no symbols, and a spread stores no default', async () => {
  const peers = (list: Any[]) => list.map(({ host, port = 1 }) => ({ host, port }));
  const change = (list: Any[]) => {
    assert.deepEqual(list, [{ host: 'a', port: 1 }]);
    return list.map(setting({ host: 'b' }));
  };
  assert.deepEqual(await update(peers, [{ host: 'a' }], change), [{ host: 'b' }]);
});

test('an update may remove an object with unknown fields, and add one of another kind', async () => {
  const convert = ({ jobs, log }: Any) => ({ jobs: services(jobs), log });
  const change = (value: Any) => ({ jobs: value.jobs.slice(1), log: [{ text: 'done' }] });
  assert.deepEqual(await update(convert, { jobs: [a, b], log: [] }, change), { jobs: [b], log: [{ text: 'done' }] });
});

test('an update may remove an item with unknown fields, and add another', async () => {
  const names = (list: Any[]) => list.map(({ name }) => ({ name }));
  const eve = { name: 'eve' };
  const rotate = (list: Any[]) => {
    list.shift();
    list.push(eve);
    return list;
  };
  await assert.rejects(
    update(names, [a, b], ([, second]) => [eve, second]),
    refused('0'),
  );
  assert.deepEqual(await update(names, [a, b], rotate), [b, eve]);
  // The new last item may as well be a renamed copy.
  await assert.rejects(
    update(names, [a, b], ([first]) => [first, eve]),
    refused('1'),
  );
});

test('an object keeps its unknown fields if the program merges it with some defaults', async () => {
  const convert = ({ defaults, list }: Any) => ({ defaults, list: services(list) });
  const stored = { defaults: { retries: 5 }, list: [a, b] };
  const fill = (value: Any) => ({ ...value, list: value.list.map((one: Any) => ({ ...value.defaults, ...one })) });
  assert.deepEqual(await update(convert, stored, fill), stored);
  const patch = (value: Any) => ({ ...value, list: [{ ...value.list[0], ...value.defaults }] });
  assert.deepEqual(await update(convert, stored, patch), { ...stored, list: [{ ...a, retries: 5 }] });
});

test('an update refuses an instance that may have changed in private', async () => {
  class Counter {
    #count = 0;
    increase(): number {
      return ++this.#count;
    }
  }
  const convert = ({ count }: Any) => ({ count: Number.isInteger(count) ? new Counter() : assert.fail() });
  await assert.rejects(
    update(convert, { count: 0 }, (value) => value.count.increase() && value),
    /updateStored/,
  );
});

test('an update refuses an instance whose JSON hides its change', async () => {
  const secret = (value: string) => ({ value, toJSON: () => 'redacted' });
  const convert = ({ key }: Any) => ({ key: secret(key) });
  await assert.rejects(update(convert, { key: 'old' }, setting({ key: secret('new') })), refused('key'));
});

test('an update refuses a change that only the stored form shows', async () => {
  const keys = (list: Any[]) => list.map(({ id, api_key }) => ({ id, apiKey: api_key }));
  const stored = [
    { id: 1, api_key: null },
    { id: 2, api_key: 'secret' },
  ];
  await assert.rejects(
    update(keys, stored, (list) => list.map(setting({ apiKey: undefined }))),
    refused('0.apiKey'),
  );
  const locale = ({ tag }: Any) => ({ tag: new Intl.Locale(tag) });
  await assert.rejects(update(locale, { tag: 'en' }, setting({ tag: new Intl.Locale('de') })), /the type Intl.Locale/);
  const primaryFirst = (list: Any[]) =>
    list.map(({ host, primary }) => ({ host, primary })).sort((x) => (x.primary ? -1 : 0));
  const servers = [
    { host: 'h', password: 'A' },
    { host: 'h', primary: true, password: 'B' },
  ];
  await assert.rejects(
    update(primaryFirst, servers, (list) => list.slice(0, 1)),
    refused('the value'),
  );
});

test('an update refuses a new spelling of a renamed field, and a list in the place of a hidden one', async () => {
  const renamed = ({ display_name }: Any) => ({ name: display_name });
  await assert.rejects(update(renamed, { display_name: 'ann' }, setting({ name: 'Ann' })), refused('name'));
  const caught = ({ hooks }: Any) => ({ hooks: hooks.includes('new') ? undefined : hooks });
  await assert.rejects(update(caught, { hooks: ['new'] }, setting({ hooks: ['old'] })), refused('hooks'));
});

test('an object that takes the fields of two others gets no unknown field, and loses none', async () => {
  const pick =
    (...names: string[]) =>
    (one: Any) =>
      one && Object.fromEntries(names.map((name) => [name, one[name]]));
  const account = ({ user, invite }: Any) => ({ user: pick('name', 'team')(user), invite: pick('team')(invite) });
  const stored = { user: { name: 'eve' }, invite: { team: 'x', admin: true } };
  const accept = ({ user, invite }: Any) => ({ user: { ...user, ...invite } });
  await assert.rejects(update(account, stored, accept), refused('invite'));
  const jobs = ({ base, job }: Any) => ({ base, job: pick('id', 'tries')(job) });
  const rebuild = (value: Any) => ({ ...value, job: { ...value.base, id: value.job.id } });
  await assert.rejects(update(jobs, { base: { tries: 1 }, job: { id: 1, key: 'A' } }, rebuild), refused('job'));
});

test('an update can fill a list that is stored as null, and keeps the order of a record', async () => {
  const convert = ({ list, record }: Any) => ({ list: list ?? [], record });
  const change = (value: Any) => {
    value.list.push(1);
    return { ...value, record: { b: 2, a: 1 } };
  };
  const result = await update(convert, { list: null, record: { a: 1, b: 2 } }, change);
  assert.equal(JSON.stringify(result), '{"list":[1],"record":{"b":2,"a":1}}');
});

test('equal objects in a renamed list cannot change their places', async () => {
  const renamed = ({ old }: Any) => ({ list: old.map(({ name }: Any) => ({ name })) });
  const reverse = (value: Any) => ({ ...value, list: value.list.toReversed() });
  await assert.rejects(update(renamed, { old: [a, { name: 'a' }] }, reverse), refused('list'));
});

test('a promise or an error never replaces an object', async () => {
  for (const x of [Promise.resolve(), new Error()]) {
    for (const old of [a, {}, []])
      await assert.rejects(update(setting({}), { x: old }, setting({ x })), /has the type/);
  }
});

test('the function runs once unless an inner object with hidden data is gone, and the last result is stored', async () => {
  const run = async (change: (list: Any[], call: number) => unknown) => {
    let calls = 0;
    const stored = await update(services, [a, b], (list) => change(list, ++calls));
    return { calls, stored };
  };
  assert.deepEqual(await run((list) => list.slice(1)), { calls: 1, stored: [b] });
  assert.deepEqual(await run((list) => structuredClone(list)), { calls: 1, stored: [a, b] });
  assert.deepEqual(await run(([x]) => [{ ...x, retries: 4 }]), { calls: 3, stored: [{ ...a, retries: 4 }] });
  assert.deepEqual(await run(([x], call) => [{ ...x, retries: 10 * call }]), {
    calls: 3,
    stored: [{ ...a, retries: 30 }],
  });
  const other = (list: Any[], call: number) => [{ ...list[0], [call === 1 ? 'retries' : 'name']: 'z' }];
  await assert.rejects(run(other), refused('the value'));
  const queue = [4];
  await assert.rejects(
    run(([x]) => [{ ...x, retries: queue.shift() ?? x.retries }]),
    refused('the value'),
  );
});

test('a function that uses up its input is refused, however it copies', async () => {
  const copies = [(one: Any) => ({ ...one }), structuredClone, (one: Any) => JSON.parse(JSON.stringify(one))];
  const parse = ({ inner }: Any) => ({ inner: { a: service(inner.a) } });
  for (const copy of copies) {
    let pending = 5;
    const flush = ({ inner }: Any) => {
      const item = copy(inner.a);
      [item.retries, pending] = [item.retries + pending, 0];
      return { inner: { ...inner, a: item } };
    };
    await assert.rejects(update(parse, { inner: { a } }, flush), refused('the value'));
  }
});

test('the objects that a function has kept have no marks afterwards, and their JSON never has any', async () => {
  const seen: Any[] = [];
  await update(services, [a], ([first]) => {
    assert.equal(JSON.stringify(first), JSON.stringify(service(a)));
    const copy = { ...first, retries: 4 };
    seen.push(first, copy);
    return [copy];
  });
  assert.deepEqual(seen.map(Reflect.ownKeys), Array(6).fill(['name', 'timeout', 'retries']));
});

test('the values that a function has last saved in a variable come from a call without marks', async () => {
  let names: string[] = [];
  await update(services, [a], ([first]) => {
    names = Object.keys(first);
    return [{ ...first, retries: 4 }];
  });
  assert.deepEqual(names, ['name', 'timeout', 'retries']);
});

test('a client of an earlier release makes one call, and gets a refusal in doubt', () => {
  const begin = () => beginUpdate(json(schemaOf(services)), utf8ToBytes(JSON.stringify([a, b])));
  const [first, second] = [begin(), begin()];
  assert.deepEqual(first.encode(first.given.slice(1)), utf8ToBytes(JSON.stringify([b])));
  assert.throws(() => second.encode(second.given.map(setting({ retries: 4 }))), refused('0'));
});

const peer = ({ host, port = 1 }: Any) => ({ host, port });
const replica = ({ primary, reader = primary }: Any) => ({ primary, reader });

for (const [kind, convert, name] of [
  ['a default', peer, 'host'],
  ['a computed field', replica, 'primary'],
] as const) {
  const parse = ({ one, list }: Any) => ({ one: convert(one), list: list.map(convert) });
  const [x, y, next] = ['x', 'y', 'next'].map((text) => ({ [name]: text }));
  const edits: [string, (value: Any, take: () => Any) => object, object][] = [
    ['spreads an inner object', ({ one }, take) => ({ one: { ...one, ...take() } }), { one: next }],
    [
      'spreads the items of a list',
      ({ list }, take) => ({ list: list.slice(1).map(setting(take())) }),
      { list: [next] },
    ],
    ['spreads one item', ({ list }, take) => ({ list: list.with(1, { ...list[1], ...take() }) }), { list: [x, next] }],
    ['appends an item', ({ list }, take) => ({ list: [...list, take()] }), { list: [x, y, next] }],
    ['removes and appends an item', ({ list }, take) => ({ list: [list[1], take()] }), { list: [y, next] }],
    [
      'keeps the former version',
      ({ one }, take) => ({ one: { ...one, ...take() }, list: [one] }),
      { one: next, list: [x] },
    ],
  ];
  for (const [action, edit, changes] of edits)
    test(`a function that empties a queue and ${action} with ${kind} runs once`, async () => {
      const [stored, queue] = [{ one: x, list: [x, y], unknown: 1 }, [next]];
      let calls = 0;
      const result = await update(parse, stored, (value) => {
        calls++;
        return { ...value, ...edit(value, () => queue.shift()) };
      });
      assert.deepEqual({ calls, result }, { calls: 1, result: { ...stored, ...changes } });
    });
}

test('an update refuses after one call if a new item may have set or copied a computed value', async () => {
  let calls = 0;
  const rotate = ([first, ...others]: Any[]) => [...others, { ...first, primary: `new ${++calls}` }];
  await assert.rejects(
    update((list) => list.map(replica), [{ primary: 'x' }, { primary: 'y' }], rotate),
    refused('1.reader'),
  );
  assert.equal(calls, 1);
});

test('a copy in a place with another schema stores the default that differs there, and no computed field', async () => {
  for (const portOf of [(port = 2) => port, (port?: number) => port]) {
    const convert = ({ open, done }: Any) => ({
      open: open.map((one: Any) => ({ ...peer(one), ...replica(one) })),
      done: done.map((one: Any) => ({ host: one.host, port: portOf(one.port), ...replica(one) })),
    });
    const finish = ({ open }: Any) => ({ open: [], done: [{ ...open[0], host: 'b' }] });
    assert.deepEqual(await update(convert, { open: [{ host: 'a', primary: 'x' }], done: [] }, finish), {
      open: [],
      done: [{ host: 'b', port: 1, primary: 'x' }],
    });
  }
});

test('an equal copy beside its original stores no computed field', async () => {
  const copy = ([first]: Any[]) => [first, { ...first }];
  const item = { primary: 'x' };
  assert.deepEqual(await update((list) => list.map(replica), [item], copy), [item, item]);
});
