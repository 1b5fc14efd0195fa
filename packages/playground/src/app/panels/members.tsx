import { useComputed } from '@preact/signals';
import { useState } from 'preact/hooks';
import { membersIn } from '../../model/queries.ts';
import type { Frame } from '../../model/views.ts';
import { nameOf } from '../../model/words.ts';
import { usePlayer } from '../state/context.ts';
import { ActionButton, Card, Switch } from './controls.tsx';

const parts = ['voter', 'learner', 'no member'] as const;
type Part = (typeof parts)[number];

function partsOf(frame: Frame): [number, Part][] {
  const members = membersIn(frame);
  const partOf = (id: number): Part =>
    members?.voters.includes(id) ? 'voter' : members?.learners.includes(id) ? 'learner' : 'no member';
  return frame.nodes.filter(({ id }) => !frame.around.removed.includes(id)).map(({ id }) => [id, partOf(id)]);
}

export function Members() {
  const player = usePlayer();
  const key = useComputed(() => partsOf(player.frame.value).join()).value;
  const options = useComputed(() => player.frame.value.around.options).value;
  const current = partsOf(player.frame.peek());
  // The choices end when the configuration changes.
  const [choices, setChoices] = useState({ key, parts: new Map<number, Part>() });
  const [staysJoint, setStaysJoint] = useState(false);
  const chosen = choices.key === key ? choices.parts : new Map<number, Part>();
  const becoming = (wanted: Part) =>
    current.filter(([id, part]) => part !== wanted && chosen.get(id) === wanted).map(([id]) => id);
  const change = {
    kind: 'change',
    voters: becoming('voter'),
    learners: becoming('learner'),
    removed: becoming('no member'),
    staysJoint,
  } as const;
  return (
    <Card title="Cluster" name="members">
      <div class="actions">
        <Switch isOn={options.preVote} onChange={(preVote) => player.act({ kind: 'options', ...options, preVote })}>
          PreVote
        </Switch>
        <Switch
          isOn={options.checkQuorum}
          onChange={(checkQuorum) => player.act({ kind: 'options', ...options, checkQuorum })}
        >
          CheckQuorum
        </Switch>
      </div>
      <div class="parts">
        {current.map(([id, part]) => (
          <label key={id} class="switch">
            {nameOf(id)}
            <select
              value={chosen.get(id) ?? part}
              onChange={(event) =>
                setChoices({ key, parts: new Map(chosen).set(id, event.currentTarget.value as Part) })
              }
            >
              {parts.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
        ))}
      </div>
      <div class="actions">
        <ActionButton action={change}>Change members</ActionButton>
        <Switch isOn={staysJoint} onChange={setStaysJoint}>
          Stay joint
        </Switch>
      </div>
      <div class="actions">
        <ActionButton action={{ kind: 'add-node' }}>Add a learner</ActionButton>
        <ActionButton action={{ kind: 'leave-joint' }}>Leave joint</ActionButton>
      </div>
    </Card>
  );
}
