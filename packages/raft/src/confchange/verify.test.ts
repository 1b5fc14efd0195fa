import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyConfiguration } from '../tracker/configuration.ts';
import { Inflights } from '../tracker/inflights.ts';
import { Progress } from '../tracker/progress.ts';
import { verifyConfiguration } from './verify.ts';

type Ids = readonly bigint[];
type Shape = Partial<Record<'incoming' | 'outgoing' | 'learners' | 'learnersNext', Ids> & { autoLeave: boolean }>;

function verify(shape: Shape, asVoters: Ids, asLearners: Ids = []): void {
  const { incoming, outgoing, learners, learnersNext, autoLeave = false } = shape;
  const node = (isLearner: boolean) => (id: bigint) =>
    [id, new Progress(id, 0, 1, isLearner, new Inflights(1))] as const;
  verifyConfiguration({
    config: {
      ...emptyConfiguration,
      incoming: new Set(incoming),
      outgoing: new Set(outgoing),
      learners: new Set(learners),
      learnersNext: new Set(learnersNext),
      autoLeave,
    },
    progress: new Map([...asVoters.map(node(false)), ...asLearners.map(node(true))]),
  });
}

test('a configuration that changes can create is valid', () => {
  verify({}, []);
  verify({ incoming: [1n], learners: [2n] }, [1n], [2n]);
  verify({ incoming: [1n], outgoing: [1n, 3n], learners: [2n], learnersNext: [3n], autoLeave: true }, [1n, 3n], [2n]);
});

test('a configuration that no change can create is rejected with the reason', () => {
  const message = (text: string) => ({ code: 'raft/invalid-conf-change', message: text });
  const cases: [string, () => void, string][] = [
    ['a voter without progress', () => verify({ incoming: [1n, 2n] }, [1n]), 'no progress for 2'],
    ['a learner without progress', () => verify({ incoming: [1n], learners: [2n] }, [1n]), 'no progress for 2'],
    [
      'a next learner that is no outgoing voter',
      () => verify({ incoming: [1n], learnersNext: [1n] }, [1n]),
      '1 is in LearnersNext, but not Voters[1]',
    ],
    [
      'a next learner that is already a learner',
      () => verify({ incoming: [1n], outgoing: [2n], learnersNext: [2n] }, [1n], [2n]),
      '2 is in LearnersNext, but is already marked as learner',
    ],
    [
      'a learner that is an outgoing voter',
      () => verify({ incoming: [1n], outgoing: [2n], learners: [2n] }, [1n], [2n]),
      '2 is in Learners and Voters[1]',
    ],
    [
      'a learner that is an incoming voter',
      () => verify({ incoming: [1n], learners: [1n] }, [], [1n]),
      '1 is in Learners and Voters[0]',
    ],
    [
      'a learner with the progress of a voter',
      () => verify({ incoming: [1n], learners: [2n] }, [1n, 2n]),
      '2 is in Learners, but is not marked as learner',
    ],
    [
      'auto-leave without a joint configuration',
      () => verify({ incoming: [1n], autoLeave: true }, [1n]),
      'AutoLeave must be false when not joint',
    ],
  ];
  for (const [name, broken, text] of cases) assert.throws(broken, message(text), name);
});
