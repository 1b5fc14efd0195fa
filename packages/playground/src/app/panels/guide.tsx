import { useComputed } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import { lessons } from '../../lessons/index.ts';
import type { Lesson } from '../../lessons/lesson.ts';
import { nodesMax } from '../../model/actions.ts';
import { lessonLink } from '../state/address.ts';
import { useAddress, usePlayer } from '../state/context.ts';
import { Caption } from './caption.tsx';
import { Switch } from './controls.tsx';

function openLink(hash: string): void {
  window.location.hash = hash;
}

function LessonChoice({ lesson }: { readonly lesson: Lesson }) {
  const player = usePlayer();
  const scene = useComputed(() => player.sceneNumber).value;
  return (
    <div class="choice">
      <select aria-label="Lesson" value={lessonLink(lesson)} onChange={(event) => openLink(event.currentTarget.value)}>
        {lessons.map((other, i) => (
          <option key={other.id} value={lessonLink(other)}>
            {i + 1}. {other.title}
          </option>
        ))}
      </select>
      <span class="quiet scene-count">
        {scene === 0 ? 'Introduction' : `Scene ${scene} of ${lesson.scenes.length}`}
      </span>
    </div>
  );
}

function LessonButtons({ lesson }: { readonly lesson: Lesson }) {
  const player = usePlayer();
  const isAtStart = useComputed(() => player.sceneNumber === 0).value;
  const isFinished = useComputed(() => player.comingScene === undefined).value;
  const isOpen = player.showsInspector.value;
  const next = lessons[lessons.indexOf(lesson) + 1];
  const goOn = () => (isFinished ? openLink(next === undefined ? '#free' : lessonLink(next)) : player.nextScene());
  const finish = next === undefined ? 'Free play' : 'Next lesson';
  return (
    <div class="buttons">
      <button type="button" aria-disabled={isAtStart} onClick={() => player.previousScene()}>
        Previous
      </button>
      <button type="button" class="primary next" onClick={goOn}>
        {isFinished ? finish : player.isPlaying.value ? 'Skip' : 'Next'}
      </button>
      <button type="button" class="link inspect" aria-expanded={isOpen} onClick={() => player.setInspector(!isOpen)}>
        {isOpen ? 'Close inspector' : 'Inspector'}
      </button>
    </div>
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
    <form class="toolbar choice" onSubmit={start}>
      {numberField('Nodes', 'nodes', 1, nodesMax)}
      {numberField('Seed', 'seed', 0, 999_999)}
      <Switch isOn={settings.sendsSingly} onChange={(sendsSingly) => setSettings({ ...settings, sendsSingly })}>
        One entry a message
      </Switch>
      <button type="submit">New run</button>
    </form>
  );
}

function Hint() {
  return (
    <p class="quiet hint">
      Select a node and act on it, or select a message to drop or delay it. Keys: <kbd>Space</kbd> plays, <kbd>←</kbd>{' '}
      <kbd>→</kbd> step.
    </p>
  );
}

export function Guide() {
  const lesson = usePlayer().performance.value?.lesson;
  const section = useRef<HTMLElement>(null);
  const hasHadFocus = useRef(false);
  // A change between a lesson and free play removes the control that has the focus.
  useEffect(() => {
    if (hasHadFocus.current && document.activeElement === document.body)
      section.current?.focus({ preventScroll: true });
  }, [lesson === undefined]);
  const noteFocus = () => {
    hasHadFocus.current = true;
  };
  return (
    <section
      class="guide"
      ref={section}
      tabIndex={-1}
      onFocusIn={noteFocus}
      aria-label={lesson === undefined ? 'Free play' : 'Lesson'}
    >
      {lesson === undefined ? <NewRun /> : <LessonChoice lesson={lesson} />}
      <Caption />
      {lesson === undefined ? <Hint /> : <LessonButtons lesson={lesson} />}
    </section>
  );
}
