/** The dispatcher's input events and output effects. */
import type { StoredAlert } from './alert.ts';
import type { AlertmanagerConfig } from './config.ts';
import type { FailureReason } from './errors.ts';
import type { LateSend } from './late_sends.ts';
import type { Intent, LogEntry, NotificationRecord, NotifiedAlert, Outcome } from './notification_log.ts';
import type { Silence } from './silence.ts';

export type DispatcherEvent =
  /** Validated alerts (see parsePostedAlerts). Only the cluster's own rules keep an incident's start fixed. */
  | { readonly kind: 'alerts'; readonly alerts: readonly StoredAlert[] }
  /** Time has passed; see `nextDueMs`. */
  | { readonly kind: 'tick' }
  | { readonly kind: 'config'; readonly config: AlertmanagerConfig }
  /** All silences, after any change. */
  | { readonly kind: 'silences'; readonly silences: readonly Silence[] }
  /** A record was committed and applied to the notification log. */
  | { readonly kind: 'committed'; readonly record: NotificationRecord }
  /** A record could not be committed: no quorum. */
  | { readonly kind: 'commitFailed'; readonly record: NotificationRecord }
  /** Another node delivered this without a quorum. It takes effect at once, and must still be committed. */
  | { readonly kind: 'told'; readonly outcome: Outcome }
  | { readonly kind: 'sentLate'; readonly send: LateSend }
  /** A former leader still has the requests of these intents in flight. */
  | { readonly kind: 'stillSending'; readonly keys: readonly string[] }
  /** An attempt failed and will be retried. */
  | { readonly kind: 'retrying'; readonly key: string; readonly message: string }
  | { readonly kind: 'clockStepped'; readonly stepMs: number }
  /** The process did not run for this long, so no sender could renew its alerts. */
  | { readonly kind: 'paused'; readonly durationMs: number }
  /** A notification ended. */
  | { readonly kind: 'notified'; readonly key: string; readonly failure: NotifyFailure | undefined };

/** The reason `contextCanceled` means that this node cancelled the notification. It is not counted as a failure. */
export interface NotifyFailure {
  readonly reason: FailureReason;
  readonly message: string;
}

/** One notification to one integration, to be tried until `deadlineMs`. */
export interface NotifyRequest {
  readonly intent: Intent;
  /** All alerts to send, those omitted from the intent too. */
  readonly alerts: readonly NotifiedAlert[];
  readonly omitted: number;
  readonly deadlineMs: number;
  /** The integration may change it; it is stored with the outcome. */
  readonly receiverData?: Record<string, string>;
  /** For a retry of a partly delivered notification: its log entry. Only the remaining recipients are notified. */
  readonly retryOf?: LogEntry;
}

/** Executed in order. Each `persist…` results in committed or commitFailed, each `notify` in notified. */
export type DispatcherEffect =
  /** These alerts may have changed, and these fingerprints are gone. */
  | {
      readonly kind: 'saveAlerts';
      readonly alerts: readonly StoredAlert[];
      readonly removed: readonly string[];
    }
  | { readonly kind: 'persistIntent'; readonly record: NotificationRecord }
  | { readonly kind: 'notify'; readonly request: NotifyRequest }
  | { readonly kind: 'persistOutcome'; readonly record: NotificationRecord }
  | {
      readonly kind: 'log';
      readonly level: 'info' | 'warn';
      readonly message: string;
      readonly fields: Readonly<Record<string, unknown>>;
    };

export function warning(message: string, fields: Readonly<Record<string, unknown>>): DispatcherEffect {
  return { kind: 'log', level: 'warn', message, fields };
}
