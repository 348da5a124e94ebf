export { type BackfillPlan, decodeBackfillPart } from './backfill.ts';
export type { PreviewView, RulePreview } from './preview_view.ts';
export { replayRules } from './replay.ts';
export type { ReplaySpec } from './types.ts';
