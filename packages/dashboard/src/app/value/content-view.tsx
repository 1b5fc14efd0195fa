import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { type ByteString, toText } from '../../gateway/bytes.ts';
import { Facts } from '../shell/facts.tsx';
import { formatBytes } from '../shell/format.ts';
import { Line, ScrollArea, TextBlock } from '../shell/text.tsx';
import { contentNames, contentOf, hexLines } from './content.ts';
import { JsonView } from './json-view.tsx';
import { type KubernetesObject, kubernetesObjectOf } from './kubernetes.ts';

const hexPageBytes = 8_192;

function HexView({ value }: { readonly value: ByteString }) {
  const [end, setEnd] = useState(hexPageBytes);
  return (
    <>
      <ScrollArea label="Value as bytes">
        <pre class="hex">
          {hexLines(value, 0, end).map(({ offset, digits, characters }) => (
            <div key={offset}>
              <span class="quiet">{offset}</span> {digits.padEnd(47)} {characters}
            </div>
          ))}
        </pre>
      </ScrollArea>
      {value.length > end && (
        <button type="button" onClick={() => setEnd(end + 8 * hexPageBytes)}>
          Show more of {formatBytes(value.length)}
        </button>
      )}
    </>
  );
}

function YamlView({ text }: { readonly text: string }) {
  // Long texts stay plain, because each line is an element here.
  const lines = text.replace(/\n$/, '').split('\n');
  if (lines.length > 2_000) return <TextBlock text={text} label="Value as YAML" />;
  return (
    <ScrollArea label="Value as YAML">
      <pre>
        {lines.map((line, index) => {
          const [, indentation = '', name = '', rest = line] =
            /^(\s*(?:- )*)([\w."'/-]+:)(?=\s|$)(.*)$/.exec(line) ?? [];
          return (
            <div key={index} class={/^\s*#/.test(line) ? 'quiet' : ''}>
              {indentation}
              <span class="json-name">{name}</span>
              <Line text={rest} />
              {'\n'}
            </div>
          );
        })}
      </pre>
    </ScrollArea>
  );
}

function KubernetesFacts({ object }: { readonly object: KubernetesObject | undefined }) {
  if (object === undefined) return null;
  const { apiVersion, kind, namespace, name } = object;
  const line = (text: string) => text !== '' && <Line text={text} />;
  const facts = { Kind: line(kind), Name: line(name), Namespace: line(namespace), 'API version': line(apiVersion) };
  return <Facts facts={facts} />;
}

const representations = ['auto', 'text', 'bytes'] as const;
type Representation = (typeof representations)[number];

function Representation({ value, as }: { readonly value: ByteString; readonly as: Representation }) {
  const content = useMemo(() => contentOf(value), [value]);
  if (as === 'bytes') return <HexView value={value} />;
  if (as === 'text') return <TextBlock text={toText(value) ?? value} label="Value as text" />;
  switch (content.kind) {
    case 'empty':
      return <p class="message quiet">The value is empty.</p>;
    case 'text':
      return <TextBlock text={content.text} label="Value as text" />;
    case 'yaml':
      return <YamlView text={content.text} />;
    case 'json':
      return (
        <>
          <KubernetesFacts object={kubernetesObjectOf(content.node)} />
          <JsonView node={content.node} />
        </>
      );
    case 'kubernetes':
      return (
        <>
          <KubernetesFacts object={content.object} />
          <p class="quiet">The fields outside the metadata have their protobuf numbers as names.</p>
          <JsonView node={content.object.content} />
        </>
      );
    case 'bytes':
      return <HexView value={value} />;
    default:
      return content satisfies never;
  }
}

interface ContentViewProps {
  readonly value: ByteString;
  /** Buttons above the value. */
  readonly children?: ComponentChildren;
}

/** Shows a value as what it is, or as text or bytes if the user wants it. */
export function ContentView({ value, children }: ContentViewProps) {
  const [as, setAs] = useState<Representation>('auto');
  const kind = useMemo(() => contentOf(value).kind, [value]);
  return (
    <section aria-label="Value" class="content">
      <div class="toolbar">
        <label>
          Show as{' '}
          <select value={as} onChange={(event) => setAs(event.currentTarget.value as Representation)}>
            <option value="auto">{contentNames[kind]}</option>
            {kind !== 'text' && <option value="text">Plain text</option>}
            {kind !== 'bytes' && <option value="bytes">Bytes</option>}
          </select>
        </label>
        <span class="quiet grow">{formatBytes(value.length)}</span>
        {children}
      </div>
      <Representation value={value} as={as} />
    </section>
  );
}
