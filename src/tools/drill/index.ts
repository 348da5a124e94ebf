export { type DrillOptions, drillDurationMsMax, runDrill } from './drill.ts';
export { reportText } from './report.ts';
export { type Findings, type Limits, type Verdict, verdictOf } from './verdict.ts';
