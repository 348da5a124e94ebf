export { exportSamples } from './export/export.ts';
export { copyHistory } from './import/copy_history.ts';
export { importSamples } from './import/import.ts';
export { externalLabelsOf } from './import/server/external_labels.ts';
export { historyWithin } from './import/server/label_api.ts';
export { readServerSettings, type ServerSettings } from './import/server/settings.ts';
export { SourceError } from './import/server/source_error.ts';
export { SourceServer } from './import/server/source_server.ts';
export { counted, Progress, shownBytes, shownTime } from './progress.ts';
