import { type MemberUrl, parseDurationMs, parseMemberUrls } from '@quorate/text-formats';
import { flags } from './flag-table.ts';
import type { RawSettings } from './parse.ts';

export const defaults = new Map(flags.map((flag) => [flag.name, flag.default]));

/** Returns settings as typed values. A setting that is not set has its default. */
export class SettingReader {
  private readonly settings: RawSettings;

  constructor(settings: RawSettings) {
    this.settings = settings;
  }

  isSet(name: string): boolean {
    return this.settings.sources.has(name);
  }

  source(name: string): 'flag' | 'environment' | 'file' | undefined {
    return this.settings.sources.get(name);
  }

  text(name: string): string {
    return this.settings.values.get(name) ?? defaults.get(name) ?? '';
  }

  bool(name: string): boolean {
    return this.text(name) === 'true';
  }

  /** Returns a number, or `whenZero` if the number is 0. */
  number(name: string, whenZero = 0): number {
    return Number(this.text(name)) || whenZero;
  }

  durationMs(name: string, whenZero = 0): number {
    return (parseDurationMs(this.text(name)) as number) || whenZero;
  }

  list(name: string): string[] {
    return this.text(name)
      .split(',')
      .map((part) => part.trim())
      .filter((part) => part !== '');
  }

  urls(name: string): MemberUrl[] {
    return parseMemberUrls(this.text(name));
  }
}
