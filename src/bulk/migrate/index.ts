export { exportSamples } from './export/export.ts';
export { copyHistory } from './import/copy_history.ts';
export type { Expired } from './import/expired.ts';
export { importSamples } from './import/import.ts';
export { normalized } from './import/scope.ts';
export { readServerSettings, type ServerSettings } from './import/server/settings.ts';
export { SourceError } from './import/server/source_error.ts';
export { SourceServer } from './import/server/source_server.ts';
export { counted, Progress, shownBytes, shownTime } from './progress.ts';
