import type { ByteString } from '../../gateway/bytes.ts';
import { keyRange, missingRight } from '../session/rights.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { formatCount, formatId } from '../shell/format.ts';
import { KeyName } from '../shell/text.tsx';
import { useOverride } from '../write/override.tsx';
import { impossible, type Question, type Subject } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';

const keysShownMax = 10;

function Effect({ keys }: { readonly keys: readonly ByteString[] }) {
  return (
    <>
      <p>
        This ends the lease at once and deletes its {formatCount(keys.length, 'key')}. A lock or an election passes on
        to the next client that waits.
      </p>
      <ul aria-label="Keys">
        {keys.slice(0, keysShownMax).map((key) => (
          <li key={key}>
            <KeyName value={key} />
          </li>
        ))}
        {keys.length > keysShownMax && (
          <li class="quiet">and {formatCount(keys.length - keysShownMax, 'other key')}</li>
        )}
      </ul>
    </>
  );
}

/** @param id the decimal id of the lease */
export function RevokeDialog({ id, ...callbacks }: DialogCallbacks & { readonly id: string }) {
  const { gateway, rights } = useDashboard();
  const [isUnconditional, override] = useOverride('Revoke the lease even if its keys change again');
  const subject: Subject<readonly ByteString[] | undefined> = {
    async read(signal) {
      const { TTL = '0', keys = [] } = await gateway.call('lease/timetolive', { ID: id, keys: true }, { signal });
      return Number(TTL) < 0 ? undefined : keys.map(atob).sort();
    },
    identify: (keys) => keys,
    changeText: 'The keys of this lease have changed meanwhile. Look at them again.',
  };
  const ask = (keys: readonly ByteString[] | undefined, hasChanged: boolean): Question => {
    if (keys === undefined) return impossible('Revoke', 'This lease does not exist any more.');
    if (keys.some((key) => missingRight(rights.value, { write: keyRange(key) })))
      return impossible('Revoke', 'Your roles do not allow you to delete all keys of this lease.');
    return {
      action: 'Revoke',
      isDangerous: true,
      isUnconditional,
      confirmation: formatId(id),
      content: (
        <>
          <Effect keys={keys} />
          {hasChanged && override}
        </>
      ),
      write: (signal) => gateway.call('lease/revoke', { ID: id }, { signal }),
      isApplied: async (signal) => (await subject.read(signal)) === undefined,
      notice: 'The lease is revoked',
    };
  };
  return <WriteDialog title="Revoke the lease" subject={subject} ask={ask} {...callbacks} />;
}
