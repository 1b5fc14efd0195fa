import { CodedError, hasCode } from '@quorate/base';

const reasons = {
  other: 'the endpoints belong to another cluster',
  restored: 'the cluster was restored, or has lost changes',
  differs: 'the member has other keys than those that were saved: the cluster was restored, or a member was corrupt',
  diverged: 'another job has continued the timeline from another cluster',
  compacted: 'the cluster was compacted or restored, and lacks the changes after the last saved revision',
  unproven: 'the cluster cannot show that it has the saved history',
} as const;

/** Says that the cluster does not continue a timeline. */
export type TimelineEnd = CodedError<'backup/timeline-end', keyof typeof reasons>;

export const timelineEnd = (reason: keyof typeof reasons): TimelineEnd =>
  new CodedError('backup/timeline-end', reasons[reason], { data: reason });

export const isTimelineEnd = (error: unknown): error is TimelineEnd => hasCode(error, 'backup/timeline-end');

/** Tells whether the cluster has shown another history, instead of only failing to show the saved one. */
export const isOtherHistory = ({ data }: TimelineEnd): boolean => data !== 'compacted' && data !== 'unproven';
