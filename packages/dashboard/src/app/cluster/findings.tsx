import type { Finding, Step } from '@quorate/doctor';
import { Line } from '../shell/text.tsx';

const severityNames: Readonly<Record<Finding['severity'], string>> = {
  critical: 'Critical',
  warning: 'Warning',
  note: 'Note',
};

function StepText({ step: { text, details = [], commands } }: { readonly step: Step }) {
  return (
    <>
      <p>{text}</p>
      {details.length > 0 && (
        <ul class="details">
          {details.map((detail) => (
            <li key={detail}>{detail}</li>
          ))}
        </ul>
      )}
      {commands.map((command) => (
        <code key={command} class="command">
          <Line text={command} />
        </code>
      ))}
    </>
  );
}

/** The later steps of a recovery are long and rarely needed, so the user has to open them. */
function FindingItem({ finding: { severity, code, summary, steps } }: { readonly finding: Finding }) {
  const [first, ...others] = steps;
  return (
    <li class={`finding ${severity}`}>
      <p>
        <span class={`badge ${severity}`}>{severityNames[severity]}</span> <strong>{summary}</strong>{' '}
        <span class="quiet mono">{code}</span>
      </p>
      {first && <StepText step={first} />}
      {others.length > 0 && (
        <details>
          <summary>Further steps</summary>
          <ol start={2}>
            {others.map((step, index) => (
              <li key={index}>
                <StepText step={step} />
              </li>
            ))}
          </ol>
        </details>
      )}
    </li>
  );
}

/** Lists what the checks of `quorate ctl doctor` find in the state that the page has read. */
export function Findings({ findings }: { readonly findings: readonly Finding[] }) {
  return (
    <section aria-labelledby="findings-title">
      <h2 id="findings-title">Findings of the doctor</h2>
      {findings.length > 0 && (
        <ul class="findings">
          {findings.map((finding, index) => (
            <FindingItem key={`${finding.code} ${finding.members} ${index}`} finding={finding} />
          ))}
        </ul>
      )}
      <p class="quiet">
        {findings.length === 0 && 'None. '}
        <code>quorate ctl doctor</code> also checks the data and the connections of the members.
        {findings.length > 0 && ' Add your flags for TLS and the user to the commands.'}
      </p>
    </section>
  );
}
