import assert from 'node:assert/strict';
import { test } from 'node:test';
import { escapeXml, rootOf, textOf } from './xml.ts';

test('the text of an element has its entities decoded once', () => {
  for (const [xml, text] of [
    ['<a>&amp;lt;&lt;&gt;&quot;&apos;</a>', `&lt;<>"'`],
    ['<a>&#65;&#x1F600;&AMP;&other;</a>', 'A\u{1f600}&AMP;&other;'],
    [`<a>${escapeXml('</a>&lt;')}</a>`, '</a>&lt;'],
    ['<ab>0</ab><a b="c">1\n</a ><a>2</a>', '1\n'],
    ['<a/><a>2</a>', ''],
    ['<a>cut', ''],
  ] as const) {
    assert.equal(textOf(xml, 'a'), text, xml);
  }
});

test('only a whole document has a root', () => {
  for (const xml of ['<a/>', '<a b="c"/>', '<!DOCTYPE a>\n<a><b></b></a >']) assert.equal(rootOf(xml), 'a', xml);
  for (const xml of ['', '<a>', '<a/>text', '<a><b></b>', 'text<a></a>']) assert.equal(rootOf(xml), undefined, xml);
});
