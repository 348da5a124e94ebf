/** The response of `/api/v1/rules/preview`. Times are Unix seconds, and durations are seconds. */
type Texts = Readonly<Record<string, string>>;

export interface PeriodView {
  readonly activeAt: number;
  /** Null if the alert was only pending. */
  readonly firedAt: number | null;
  /** Null if it is still active at the end. */
  readonly endedAt: number | null;
  /** As are the annotations: from when it began to fire, or else to be pending. */
  readonly value: string;
  readonly annotations: Texts;
}

export interface RulePreview {
  readonly group: string;
  readonly name: string;
  readonly interval: number;
  /** What a restricted group reads. */
  readonly selectors?: string | undefined;
  readonly evaluations: number;
  readonly failedEvaluations: number;
  /** The error of the first failed evaluation. */
  readonly error?: string | undefined;
  readonly firingCount: number;
  /** Periods that never fired. */
  readonly pendingCount: number;
  readonly firingSeconds: number;
  readonly periodsOmitted: number;
  /** If the rule was never active, these are its selectors that match no series at the end of the range. */
  readonly unmatchedSelectors: readonly string[];
  readonly alerts: readonly { readonly labels: Texts; readonly periods: readonly PeriodView[] }[];
}

export interface ReceiverPreview {
  readonly name: string;
  /** Notifications with a firing alert, including the repeats. */
  firing: number;
  repeats: number;
  resolved: number;
}

export interface NotificationPreview {
  readonly time: number;
  readonly receiver: string;
  readonly integrations: readonly string[];
  readonly status: 'firing' | 'resolved';
  readonly reason: string;
  readonly groupLabels: Texts;
  readonly firing: number;
  readonly resolved: number;
  readonly alerts: readonly { readonly labels: Texts; readonly status: 'firing' | 'resolved' }[];
}

export interface NotificationsPreview {
  /** Null without an Alertmanager configuration. */
  readonly receivers: readonly ReceiverPreview[] | null;
  readonly notifications: readonly NotificationPreview[];
  readonly notificationsOmitted: number;
}

export interface PreviewView extends NotificationsPreview {
  readonly start: number;
  readonly end: number;
  readonly rules: readonly RulePreview[];
}
