import { quorumOf } from '@quorate/base';
import { isFailure, metricsOf } from '@quorate/doctor';
import { useState } from 'preact/hooks';
import type { Member } from '../../gateway/messages.ts';
import type { Examination } from '../monitor/examine-cluster.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { Checkbox, TextField } from '../shell/fields.tsx';
import { Line } from '../shell/text.tsx';
import type { Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { memberList, workingVoters } from './member-list.ts';
import { clientUrlFor, startCommand } from './start-command.ts';

function StartSteps({ command }: { readonly command: string }) {
  return (
    <>
      <p role="status">The member is added. Start it now with this command, and with an empty data directory:</p>
      <code class="command">
        <Line text={command} />
      </code>
      <p>Add the other settings that all members have, such as those for TLS, access and the quota.</p>
    </>
  );
}

/** Returns the first of `member-1`, `member-2` and so on that no member has. */
function freeName(members: readonly Member[]): string {
  let number = members.length + 1;
  while (members.some(({ name }) => name === `member-${number}`)) number++;
  return `member-${number}`;
}

export function AddMemberDialog({
  examination,
  ...callbacks
}: DialogCallbacks & { readonly examination: Examination }) {
  const { gateway } = useDashboard();
  const [urls, setUrls] = useState('');
  const [name, setName] = useState('');
  const [clientUrl, setClientUrl] = useState('');
  const [isLearner, setLearner] = useState(true);
  const subject = memberList(gateway);
  const peerUrls = urls.trim().split(/[\s,]+/);
  const { reading } = examination.source;
  const program = !isFailure(reading) && metricsOf(reading)?.isQuorate === false ? 'etcd' : 'quorate';
  const ask = (members: readonly Member[]): Question => {
    const { working, voters } = workingVoters(members, examination.view);
    const losesQuorum = !isLearner && working < quorumOf(voters + 1);
    const added = {
      name: name.trim() || freeName(members),
      peerUrls,
      clientUrl: clientUrl.trim() || clientUrlFor(peerUrls[0] ?? '', members),
    };
    return {
      action: 'Add',
      isDangerous: losesQuorum,
      confirmation: losesQuorum ? 'stop' : undefined,
      content: losesQuorum && (
        <p class="message warning" role="alert">
          The cluster stops until the new member runs, because it then needs {quorumOf(voters + 1)} voters for its
          quorum. If the address is wrong, only a recovery brings the cluster back. A learner has neither risk.
        </p>
      ),
      write: (signal) => gateway.call('cluster/member/add', { peerURLs: peerUrls, isLearner }, { signal }),
      isApplied: async (signal) =>
        (await subject.read(signal)).some(({ peerURLs = [] }) => peerURLs.includes(peerUrls[0] ?? '')),
      notice: 'The member is added. Start it now.',
      nextSteps: <StartSteps command={startCommand(program, added, members)} />,
    };
  };
  return (
    <WriteDialog title="Add a member" wide subject={subject} ask={ask} {...callbacks}>
      <p>This tells the cluster about a new member. The page then shows the command that starts the member.</p>
      <TextField
        label="Peer addresses"
        code
        value={urls}
        placeholder="http://10.0.0.4:2380"
        onInput={setUrls}
        required
      />
      <TextField label="Client address (optional)" code value={clientUrl} onInput={setClientUrl} />
      <TextField label="Name (optional)" code value={name} onInput={setName} />
      <Checkbox
        label="As a learner, which gets the data first and does not vote"
        checked={isLearner}
        onChange={setLearner}
      />
    </WriteDialog>
  );
}
