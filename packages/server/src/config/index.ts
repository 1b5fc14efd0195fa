// The command needs these before it knows whether it starts a member.

export { etcdVersion, quorateVersion } from '../version.ts';
export { advertiseMissing, type MemberConfig, makeConfig } from './config.ts';
export { type FileSource, settingsFromFile } from './config-file.ts';
export { deprecationWarnings, raiseRaftTimeouts } from './deprecated.ts';
export { addEnvironment, type Environment } from './environment.ts';
export { helpText, overviewText, topicText, usageText } from './help.ts';
export { ignoredSettings, refuseReplacedRestrictions, replacedByFile } from './ignored-settings.ts';
export { readLogConfig } from './log-config.ts';
export { isRestrictingKey, refuseMisplaced } from './misplaced-restrictions.ts';
export { nearestName } from './name-hints.ts';
export {
  type Explanation,
  ExtraArgumentError,
  parseArguments,
  type RawSettings,
  type SettingNote,
  UnknownFlagError,
  UsageError,
  type UsageErrorData,
} from './parse.ts';
export { shownArguments } from './secrets.ts';
