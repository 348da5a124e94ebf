export { exportSamples } from './export/export.ts';
export { importSamples } from './import/import.ts';
export { counted, Progress, shownTime } from './progress.ts';
