export { CommitCounter, type CommitMark, openCommitMark } from './commit_counter.ts';
export { crc32c, maskedCrc32c } from './crc32c.ts';
export {
  checkLogs,
  checkTableFile,
  type DamagedLog,
  hasData,
  isCorruption,
  listTables,
  logBytes,
} from './database_check.ts';
export { diskSpace, diskSpaceSync, spaceOf } from './disk_space.ts';
export { DiskFileTree, type FileTree } from './file_tree.ts';
export {
  cloneDatabase,
  compactTime,
  createDirectory,
  hasCode,
  linkOrCopy,
  privateDirectory,
  probeWrite,
  quarantineRoot,
  replaceFile,
  syncDirectory,
  syncDirectorySync,
  unlessMissing,
} from './files.ts';
export { logSyncer } from './log_syncer.ts';
export { readRange } from './open_files.ts';
export { inReadSlot } from './read_slots.ts';
export type { KeySpan, TableDamage, TableInfo } from './table_file.ts';
