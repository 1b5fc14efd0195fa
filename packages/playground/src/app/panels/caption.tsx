import { useComputed } from '@preact/signals';
import { phrasesOf } from '../../lessons/caption.ts';
import { etcdFunctions } from '../../model/etcd-functions.ts';
import { type FunctionName, functionFiles } from '../../model/functions.ts';
import type { Frame } from '../../model/views.ts';
import { usePlayer } from '../state/context.ts';

const withCode = (text: string) => text.split('`').map((part, i) => (i % 2 === 0 ? part : <code key={i}>{part}</code>));

function Source({ by }: { readonly by: FunctionName | undefined }) {
  const showsPath = usePlayer().showsInspector.value;
  const etcd = by && etcdFunctions.get(by);
  if (by === undefined || etcd === undefined) return <p class="source">The simulation takes this step.</p>;
  const place = (project: string, name: string, path: string) => (
    <span>
      {project}: <code>{name}</code>
      <span class="file"> in {showsPath ? path : path.split('/').at(-1)}</span>
    </span>
  );
  return (
    <p class="source">
      {place('etcd', etcd.name, etcd.file)} {place('Quorate', by, functionFiles[by])}
    </p>
  );
}

/** The only text that describes what the page shows: the text of the scene, or else the sentence of the step. */
export function Caption() {
  const player = usePlayer();
  const step = useComputed(() =>
    player.narrated.value === undefined
      ? (player.run.value.frames[player.lastSteps(1)[0] ?? 0] as Frame).step
      : undefined,
  ).value;
  const scene = player.scene.value;
  const phrases = phrasesOf(player.narration.value ?? '');
  // A screen reader cannot follow the steps of a playing run.
  return (
    <div class="voice" aria-live={step !== undefined && player.isPlaying.value ? 'off' : 'polite'}>
      <p class="caption">
        {step?.text ??
          phrases.map(({ text, parts }, i) =>
            parts.length === 0 ? withCode(text) : <mark key={i}>{withCode(text)}</mark>,
          )}
      </p>
      {step !== undefined && <Source by={step.by} />}
      {scene !== undefined && <Source by={scene.about.step} />}
    </div>
  );
}
