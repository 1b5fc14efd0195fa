import { useComputed } from '@preact/signals';
import { etcdFunctions } from '../../model/etcd-functions.ts';
import type { Frame } from '../../model/views.ts';
import { nameOf } from '../../model/words.ts';
import { useMarked, usePlayer } from '../state/context.ts';
import { type Speed, speeds } from '../state/player.ts';
import { Card, Switch } from './controls.tsx';

const historyLength = 10;
const secondsOf = (atMs: number) => `${(atMs / 1000).toFixed(3)} s`;

function Timeline() {
  const player = usePlayer();
  const time = useComputed(() => secondsOf(player.atMs.value));
  return (
    <>
      <input
        type="range"
        class="grow"
        aria-label="Step"
        min={0}
        max={player.frameCount.value - 1}
        value={player.index.value}
        onInput={(event) => player.seek(event.currentTarget.valueAsNumber)}
      />
      <span class="mono time">{time}</span>
    </>
  );
}

export function Transport() {
  const player = usePlayer();
  const isPlaying = player.isPlaying.value;
  const setSpeed = (speed: string) => {
    player.speed.value = speed as Speed;
  };
  const showRoutine = (isOn: boolean) => {
    player.showsRoutine.value = isOn;
  };
  return (
    <section class="transport toolbar" aria-label="Player">
      <button type="button" onClick={() => player.stepBack()}>
        Back
      </button>
      <button type="button" class="play" onClick={() => (isPlaying ? player.pause() : player.play())}>
        {isPlaying ? 'Pause' : 'Play'}
      </button>
      <button type="button" onClick={() => player.stepForward()}>
        Step
      </button>
      <Timeline />
      <select aria-label="Speed" value={player.speed.value} onChange={(event) => setSpeed(event.currentTarget.value)}>
        {Object.keys(speeds).map((speed) => (
          <option key={speed}>{speed}</option>
        ))}
      </select>
      <Switch isOn={player.showsRoutine.value} onChange={showRoutine}>
        Heartbeat steps
      </Switch>
    </section>
  );
}

export function History() {
  const player = usePlayer();
  const { frames } = player.run.value;
  // The list changes less often than the frame.
  const newest = useComputed(() => player.lastSteps(1)[0] ?? 0).value;
  return (
    <Card title="Last steps" name="history">
      <ol>
        {player.lastSteps(historyLength, newest).map((index, position) => {
          const { atMs, step } = frames[index] as Frame;
          return (
            <li key={position}>
              <button type="button" class="plain" onClick={() => player.seek(index)}>
                <span class="mono quiet">{secondsOf(atMs)}</span>
                <span class="grow">{step.text}</span>
                {step.by && <code class="quiet">{etcdFunctions.get(step.by)?.name}</code>}
              </button>
            </li>
          );
        })}
      </ol>
    </Card>
  );
}

export function Clients() {
  const player = usePlayer();
  const requests = useComputed(() => player.frame.value.around.requests).value;
  const marked = useMarked();
  if (requests.length === 0 && !player.showsInspector.value) return null;
  return (
    <Card title="Clients" name="clients">
      {requests.length === 0 && <p class="quiet">No request yet.</p>}
      <ol>
        {requests.toReversed().map(({ id, node, what, state, outcome }) => (
          <li key={id} data-marked={marked(`request:${id}`)}>
            <span>
              {what} at {nameOf(node)}
            </span>{' '}
            <span class={state}>{outcome}</span>
          </li>
        ))}
      </ol>
    </Card>
  );
}
