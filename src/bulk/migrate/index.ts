export { exportSamples } from './export/export.ts';
export { importSamples } from './import/import.ts';
export { counted, Progress, shownBytes, shownTime } from './progress.ts';
