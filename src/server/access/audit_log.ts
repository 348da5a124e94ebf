/** Who changed what, and with what outcome. Entries go to the node's log and to the Raft log. */
import { randomUUID } from 'node:crypto';
import type { Clock, Logger } from '../../lib/base/index.ts';
import type { SharedRecords } from './shared_records.ts';

const retentionMs = 90 * 86_400_000;
const textLengthMax = 500;
/** Repeated entries are stored once in this time, so that a script or a denied user cannot push the others out. */
const repeatMs = 60_000;

export interface AuditEntry {
  /** RFC 3339. */
  readonly time: string;
  readonly user: string;
  readonly action: string;
  /** What was changed, such as a node, a silence or selectors. */
  readonly subject: string;
  readonly outcome: 'done' | 'failed' | 'denied';
  /** The HTTP status; 0 for a change that was not requested over HTTP. */
  readonly status: number;
  readonly node: string;
  readonly clientIP: string;
}

export class AuditLog {
  readonly #deps: { records: SharedRecords<AuditEntry>; nodeId: string; clock: Clock; log: Logger };
  readonly #lastMs = new Map<string, number>();

  constructor(deps: { records: SharedRecords<AuditEntry>; nodeId: string; clock: Clock; log: Logger }) {
    this.#deps = deps;
  }

  record(change: Omit<AuditEntry, 'time' | 'node'>, isRepeated = false): void {
    const { records, nodeId, clock, log } = this.#deps;
    const nowMs = Math.floor(clock.nowMs());
    const subject = change.subject.slice(0, textLengthMax);
    const isNews = !(isRepeated || change.outcome === 'denied') || this.#isNews(change, nowMs);
    if (isNews || !isRepeated) log.info({ ...change, subject }, 'Audit');
    if (!isNews) return;
    const entry = { time: new Date(nowMs).toISOString(), ...change, subject, node: nodeId };
    void records.set(randomUUID(), entry, nowMs + retentionMs);
  }

  /** Newest first. */
  async list(limit: number, onStale?: () => void): Promise<AuditEntry[]> {
    if (!(await this.#deps.records.catchUp())) onStale?.();
    const entries = this.#deps.records.list().toReversed();
    return entries.sort((a, b) => Date.parse(b.time) - Date.parse(a.time)).slice(0, limit);
  }

  #isNews({ user, action, outcome }: Omit<AuditEntry, 'time' | 'node'>, nowMs: number): boolean {
    for (const [key, atMs] of this.#lastMs) if (nowMs - atMs >= repeatMs) this.#lastMs.delete(key);
    const key = `${action} ${outcome} ${user}`;
    if (this.#lastMs.has(key)) return false;
    this.#lastMs.set(key, nowMs);
    return true;
  }
}
