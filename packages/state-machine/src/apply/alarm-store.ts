import { etcdserverpb } from '@quorate/api';
import { copyBytes, emptyBytes, latin1ToBytes } from '@quorate/base';
import { type Backend, BucketId } from '@quorate/storage';

const { AlarmMember, AlarmType } = etcdserverpb;
type Alarm = etcdserverpb.AlarmMember;

/**
 * Holds the alarms of the cluster. Bucket `alarm` stores each one as a key, which is the encoded AlarmMember, with an
 * empty value.
 */
export class AlarmStore {
  private backend: Pick<Backend, 'put' | 'delete' | 'range'>;
  private readonly alarms = new Map<string, Alarm>();
  /** It is true while any member has an alarm of this type. */
  hasNoSpace = false;
  hasCorrupt = false;
  /** It is true from the moment when alarms of both types are active until no alarm of either type is left. */
  haveOverlapped = false;

  constructor(backend: Pick<Backend, 'put' | 'delete' | 'range'>) {
    this.backend = backend;
    this.load();
  }

  /** Replaces the alarms with those of another backend, which holds a leader's snapshot. */
  restore(backend: Pick<Backend, 'put' | 'delete' | 'range'>): void {
    this.backend = backend;
    this.alarms.clear();
    this.load();
  }

  private load(): void {
    this.backend.range(BucketId.alarm, latin1ToBytes('\0'), undefined, Number.MAX_SAFE_INTEGER, (key) => {
      const alarm = AlarmMember.decode(copyBytes(key));
      this.alarms.set(nameOf(alarm.memberId, alarm.alarm), alarm);
      return true;
    });
    this.refreshFlags();
  }

  /** Returns the alarms of one type, or all alarms for type NONE. */
  list(type: etcdserverpb.AlarmType): Alarm[] {
    return [...this.alarms.values()].filter((alarm) => type === AlarmType.NONE || alarm.alarm === type);
  }

  /** @returns the alarm, even if it was active before, or undefined for type NONE */
  activate(memberId: bigint, type: etcdserverpb.AlarmType): Alarm | undefined {
    if (type === AlarmType.NONE) return undefined;
    const name = nameOf(memberId, type);
    const before = this.alarms.get(name);
    if (before !== undefined) return before;
    const alarm = AlarmMember.create({ memberId, alarm: type });
    this.alarms.set(name, alarm);
    this.backend.put(BucketId.alarm, copyBytes(AlarmMember.encode(alarm)), emptyBytes);
    this.refreshFlags();
    return alarm;
  }

  /** @returns the deactivated alarm, or undefined when it was not active */
  deactivate(memberId: bigint, type: etcdserverpb.AlarmType): Alarm | undefined {
    const name = nameOf(memberId, type);
    const alarm = this.alarms.get(name);
    if (alarm === undefined) return undefined;
    this.alarms.delete(name);
    this.backend.delete(BucketId.alarm, copyBytes(AlarmMember.encode(alarm)));
    this.refreshFlags();
    return alarm;
  }

  private refreshFlags(): void {
    this.hasNoSpace = this.list(AlarmType.NOSPACE).length > 0;
    this.hasCorrupt = this.list(AlarmType.CORRUPT).length > 0;
    this.haveOverlapped = this.haveOverlapped ? this.hasNoSpace || this.hasCorrupt : this.hasNoSpace && this.hasCorrupt;
  }
}

function nameOf(memberId: bigint, type: number): string {
  return `${memberId}/${type}`;
}
