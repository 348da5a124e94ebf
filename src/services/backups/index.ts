export { noteBackups, watchBackups } from './backup_watch.ts';
