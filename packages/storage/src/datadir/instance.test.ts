import assert from 'node:assert/strict';
import { test } from 'node:test';
import { areCompatible, describeInstance, instanceFromText, instanceText } from './instance.ts';

const [id, otherId] = ['0123456789abcdef', 'fedcba9876543210'];
const parse = (text: string) => instanceFromText(text) ?? assert.fail(text);

test('an instance survives its text form, and other texts are invalid', () => {
  assert.deepEqual(parse(`restored@57/${id}`), { origin: 'restored', revision: 57, id });
  assert.deepEqual(parse('joined'), { origin: 'joined' });
  for (const text of ['unknown', 'restored@0', `forced/${id}`]) assert.equal(instanceText(parse(text)), text);
  for (const text of ['', 'other', 'restored@', 'founded/12', `founded/${id}0`])
    assert.equal(instanceFromText(text), undefined);
});

test('members are compatible with the same id, and without ids unless they began differently', () => {
  const cases: [string, string, boolean][] = [
    [`founded/${id}`, `joined/${id}`, true],
    [`founded/${id}`, `founded/${otherId}`, false],
    [`founded/${id}`, 'joined', false],
    ['founded', 'founded', true],
    ['restored@5', 'restored@5', true],
    ['restored@5', 'restored@6', false],
    ['restored@5', 'founded', false],
    ['restored@5', 'joined', true],
    ['founded', 'unknown', true],
  ];
  for (const [one, other, expected] of cases) {
    const both = [areCompatible(parse(one), parse(other)), areCompatible(parse(other), parse(one))];
    assert.deepEqual(both, [expected, expected], `${one}, ${other}`);
  }
});

test('the description of an instance has its id and its revision if they are known', () => {
  assert.equal(describeInstance(parse(`restored@57/${id}`)), `the instance ${id} (restored at revision 57)`);
  assert.equal(describeInstance(parse('founded')), 'a history without an instance id (founded empty)');
});
