import type { AlertingRule } from './alerting_rule.ts';
import type { RecordingRule } from './recording_rule.ts';

export type Rule = AlertingRule | RecordingRule;
