export { type DrillOptions, drillDurationMsMax, runDrill } from './drill.ts';
export { flood, floodSenders } from './flood.ts';
export { reportText } from './report.ts';
export { type Findings, type Limits, type Verdict, verdictOf } from './verdict.ts';
