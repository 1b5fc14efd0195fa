import { useComputed } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import { lessons } from '../../lessons/index.ts';
import type { Performance } from '../../lessons/perform.ts';
import { nodesMax } from '../../model/actions.ts';
import { lessonLink } from '../address.ts';
import { useAddress, usePlayer } from '../context.ts';
import { Switch } from './controls.tsx';

function withCode(text: string) {
  return text.split('`').map((part, i) => (i % 2 === 0 ? part : <code key={i}>{part}</code>));
}

function LessonGuide({ performance: { lesson, stops } }: { readonly performance: Performance }) {
  const player = usePlayer();
  const reached = useComputed(
    () => player.performance.value?.stops.filter((stop) => stop < player.index.value).length ?? 0,
  ).value;
  const isFinished = useComputed(() => player.index.value >= (player.performance.value?.stops.at(-1) ?? 0)).value;
  const scene = Math.min(reached, stops.length - 1);
  const next = lessons[lessons.indexOf(lesson) + 1];
  const open = (hash: string) => {
    window.location.hash = hash;
  };
  const goOn = () => (isFinished ? open(next === undefined ? '#free' : lessonLink(next)) : player.nextScene());
  const finish = next === undefined ? 'Free play' : 'Next lesson';
  return (
    <>
      <div class="toolbar">
        <select
          class="grow"
          aria-label="Lesson"
          value={lessonLink(lesson)}
          onChange={(event) => open(event.currentTarget.value)}
        >
          {lessons.map((other, i) => (
            <option key={other.id} value={lessonLink(other)}>
              {i + 1}. {other.title}
            </option>
          ))}
        </select>
        <span class="quiet scene-count">
          {scene} of {lesson.scenes.length}
        </span>
        <button type="button" aria-disabled={scene === 0} onClick={() => player.previousScene()}>
          Previous
        </button>
        <button type="button" class="primary next" onClick={goOn}>
          {isFinished ? finish : player.isPlaying.value ? 'Skip' : scene === 0 ? 'Begin' : 'Next'}
        </button>
      </div>
      <p class="scene" aria-live="polite">
        {withCode(lesson.scenes[scene - 1]?.text ?? lesson.introduction)}
      </p>
    </>
  );
}

function NewRun() {
  const address = useAddress();
  const current = address.player.run.value.settings;
  const [settings, setSettings] = useState(current);
  useEffect(() => setSettings(current), [current]);
  const start = (event: Event) => {
    event.preventDefault();
    void address.startRun({ ...settings, ...address.player.frame.value.around.options });
  };
  const numberField = (label: string, name: 'nodes' | 'seed', min: number, max: number) => (
    <label class="switch">
      {label}
      <input
        type="number"
        class={name}
        required
        min={min}
        max={max}
        value={Number.isNaN(settings[name]) ? undefined : settings[name]}
        onInput={(event) => setSettings({ ...settings, [name]: event.currentTarget.valueAsNumber })}
      />
    </label>
  );
  return (
    <>
      <form class="toolbar" onSubmit={start}>
        {numberField('Nodes', 'nodes', 1, nodesMax)}
        {numberField('Seed', 'seed', 0, 999_999)}
        <Switch isOn={settings.sendsSingly} onChange={(sendsSingly) => setSettings({ ...settings, sendsSingly })}>
          One entry a message
        </Switch>
        <button type="submit">New run</button>
      </form>
      <p class="scene">
        Select a node and act on it, or select a message to drop or delay it. An action after going back replaces the
        later steps.
        <span class="quiet keys">
          {' '}
          Keys: <kbd>Space</kbd> plays, <kbd>←</kbd> <kbd>→</kbd> step.
        </span>
      </p>
    </>
  );
}

export function Guide() {
  const performance = usePlayer().performance.value;
  const section = useRef<HTMLElement>(null);
  const hasHadFocus = useRef(false);
  // A change between a lesson and free play removes the control that has the focus.
  useEffect(() => {
    if (hasHadFocus.current && document.activeElement === document.body)
      section.current?.focus({ preventScroll: true });
  }, [performance === undefined]);
  const noteFocus = () => {
    hasHadFocus.current = true;
  };
  return (
    <section
      class="guide"
      ref={section}
      tabIndex={-1}
      onFocusIn={noteFocus}
      aria-label={performance === undefined ? 'Free play' : 'Lesson'}
    >
      {performance === undefined ? <NewRun /> : <LessonGuide performance={performance} />}
    </section>
  );
}
