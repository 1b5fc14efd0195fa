import type { ListedMember } from '@quorate/doctor';
import type { ComponentChildren } from 'preact';

/** Links to the dashboard that another member serves. A member without a web address has no link. */
export function DashboardLink({
  member,
  children,
}: {
  readonly member: ListedMember;
  readonly children: ComponentChildren;
}) {
  const url = member.clientUrls.find((one) => /^https?:\/\//.test(one));
  if (url === undefined) return null;
  return (
    <a href={`${url.replace(/\/$/, '')}/dashboard/#/cluster`} rel="noreferrer">
      {children}
    </a>
  );
}
