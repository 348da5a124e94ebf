/**
 * Stores the notification log in the Raft group's keyed entries: one entry per receiver, integration and group, with
 * the last notification sent and any open intent. An outcome thus replaces its intent in one step, and a new leader
 * rebuilds the whole log from the entries.
 */

import type { KeyedEntries, KeyedEntry } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import {
  entryKey,
  entryRetentionMs,
  type IntegrationKey,
  type Intent,
  isShadowed,
  type LogEntry,
  NotificationLog,
  type NotificationRecord,
} from '../alertmanager/index.ts';

const formatVersion = 1;

interface StoredState {
  readonly version: number;
  readonly entry?: LogEntry;
  readonly intent?: Intent;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

function readState({ key, payload }: KeyedEntry): StoredState {
  const state = JSON.parse(decoder.decode(payload)) as StoredState;
  if (state.version === formatVersion) return state;
  throw new CodedError('notification_format', `notification entry ${key} has version ${state.version}`);
}

/** The log as it is committed. What shadow mode held back counts only with `isShadow`. Throws CodedError `notification_format` on entries of a later version. */
export function restoreLog(entries: Pick<KeyedEntries, 'entries'>, isShadow = false): NotificationLog {
  const states = [...entries.entries()].map(readState);
  return NotificationLog.restore({
    entries: states.flatMap(({ entry }) =>
      entry === undefined || (isShadowed(entry) && !isShadow) ? [] : [entry],
    ),
    intents: states
      .flatMap(({ intent }) => (intent === undefined ? [] : [intent]))
      .sort((a, b) => a.createdAtMs - b.createdAtMs),
    lastSweepMs: 0,
  });
}

/** The entry update to commit for a record, given the current log. Undefined if the record changes nothing. */
export function entryFor(record: NotificationRecord, log: NotificationLog): KeyedEntry | undefined {
  if (record.kind === 'intent') {
    const { intent } = record;
    const entry = log.entry(intent);
    const expiresAtMs = Math.max(entry?.expiresAtMs ?? 0, intent.createdAtMs + entryRetentionMs);
    return keyedEntry(intent, { intent, ...(entry === undefined ? {} : { entry }) }, expiresAtMs);
  }
  const begun = log.intent(record.key);
  const target = begun ?? record.entry;
  if (target === undefined) return undefined;
  const entry = record.entry ?? log.entry(target);
  const expiresAtMs = entry?.expiresAtMs ?? record.atMs;
  return keyedEntry(target, entry === undefined ? {} : { entry }, expiresAtMs);
}

function keyedEntry(
  target: IntegrationKey,
  state: Omit<StoredState, 'version'>,
  expiresAtMs: number,
): KeyedEntry {
  const payload = encoder.encode(JSON.stringify({ version: formatVersion, ...state }));
  return { key: entryKey(target), payload, expiresAtMs };
}
